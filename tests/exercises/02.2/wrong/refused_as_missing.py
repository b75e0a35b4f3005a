"""Refuses by giving back no handler."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/base/1.py",
    (
        """\
        known = hmac.compare_digest(shown.encode(), f"Bearer {self.token}".encode())
""",
        """\
        known = hmac.compare_digest(shown.encode(), f"Bearer {self.token}".encode())
        if not known:
            self.record(call.method, grpc.StatusCode.UNAUTHENTICATED)
            self.log(f"{call.method} UNAUTHENTICATED")
            return None
""",
    ),
)
