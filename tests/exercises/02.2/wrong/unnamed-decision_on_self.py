"""Stores the result of the token check on the interceptor, where the next call replaces it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/right/replaced_function.py",
    (
        'known = hmac.compare_digest(given.encode(), f"Bearer {self.token}".encode())',
        'known = self.known = hmac.compare_digest(given.encode(), f"Bearer {self.token}".encode())',
    ),
    (
        """\
            if not known:
                context.abort(grpc.StatusCode.UNAUTHENTICATED, "")
            reply = inner(argument, context)
""",
        """\
            if not self.known:
                context.abort(grpc.StatusCode.UNAUTHENTICATED, "")
            reply = inner(argument, context)
""",
    ),
)
