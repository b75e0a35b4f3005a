"""Compares the token only as far as the caller wrote it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/base/1.py",
    (
        """\
import hmac

""",
        "",
    ),
    (
        'known = hmac.compare_digest(shown.encode(), f"Bearer {self.token}".encode())',
        'known = bool(shown) and f"Bearer {self.token}".startswith(shown)',
    ),
)
