"""The log line lacks the status code."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/02.2/one_context_manager.py",
    ('self.log(f"{call.method} {code.name}")', 'self.log(f"{call.method} has ended")'),
)
