"""Refuses strangers who call a method that is not there."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/base/2.py",
    (
        """\
        if handler is None:
            return None
        allowed = self.allowed(call)
""",
        """\
        allowed = self.allowed(call)
        if handler is None and not allowed:
            return grpc.unary_unary_rpc_method_handler(
                lambda request, context: context.abort(grpc.StatusCode.UNAUTHENTICATED, "no valid token")
            )
        if handler is None:
            return None
""",
    ),
)
