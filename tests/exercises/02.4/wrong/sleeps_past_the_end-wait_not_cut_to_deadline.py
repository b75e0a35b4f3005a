"""A wait is slept in full even if less time is left. Breaks 'no wait outlasts the customer's deadline'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/asks_the_context_each_time.py",
    (
        "self.sleep(min(self.random() * ceiling, context.time_remaining()))",
        "self.sleep(self.random() * ceiling)",
    ),
)
