"""Refuses all kinds of call by a handler for one request, as gRPC's own example does."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/base/2.py",
    (
        """\
        allowed = self.allowed(call)
""",
        """\
        if not self.allowed(call):

            def deny(request, context):
                self.over(call.method, grpc.StatusCode.UNAUTHENTICATED)
                context.abort(grpc.StatusCode.UNAUTHENTICATED, "no valid token")

            return grpc.unary_unary_rpc_method_handler(deny)
        allowed = True
""",
    ),
)
