"""The first unreachable participant ends the run."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/base/1.py",
    ("unreachable.append(name)", "return [name]"),
)
