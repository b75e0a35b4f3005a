"""The log line lacks the status code."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.2/right/one_context_manager.py",
    ('self.log(f"{call.method} {code.name}")', 'self.log(f"{call.method} has ended")'),
)
