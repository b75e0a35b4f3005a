"""Takes capitals for small letters, as in a header's name."""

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
        'known = shown.lower() == f"Bearer {self.token}".lower()',
    ),
)
