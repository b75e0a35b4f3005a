"""The first unreachable participant ends the run."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/15.2/1.py",
    ("unreachable.append(name)", "return [name]"),
)
