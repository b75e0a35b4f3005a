"""Strangers always get a unary-unary handler, which never runs if no request comes. Breaks 'UNAUTHENTICATED, even a
stream without any request'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/right/separate_refusing_handler.py",
    (
        "return grpc.stream_stream_rpc_method_handler(refuse)",
        "return grpc.unary_unary_rpc_method_handler(refuse)",
    ),
)
