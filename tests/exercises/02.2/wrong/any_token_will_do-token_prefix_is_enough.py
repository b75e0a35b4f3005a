"""The header only has to begin with the right text, so a longer, wrong token passes. Breaks 'let a call through if
authorization is Bearer TOKEN; else end it'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/right/four_branches_try_finally.py",
    (
        'if metadata.get("authorization") != "Bearer " + self.token:',
        'if not metadata.get("authorization", "").startswith("Bearer " + self.token):',
    ),
)
