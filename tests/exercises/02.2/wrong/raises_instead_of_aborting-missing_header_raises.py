"""The header is read with square brackets, so a call without it ends with UNKNOWN. Breaks 'else end it with
UNAUTHENTICATED'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/right/four_branches_try_finally.py",
    (
        'if metadata.get("authorization") != "Bearer " + self.token:',
        'if metadata["authorization"] != "Bearer " + self.token:',
    ),
)
