"""Break requirements 2 to 5: the version [2, 0] passes for the token [1, 1]."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/2.py",
    (
        "return all(have >= need for have, need in zip(encode(version), token or []))",
        "return encode(version) >= (token or [])",
    ),
)
