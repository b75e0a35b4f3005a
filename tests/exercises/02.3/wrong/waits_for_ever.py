"""Leaves the timeout out of the call."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/1.py",
    (
        'return "done", self.stub.Deposit(request, timeout=timeout_s).balance',
        'return "done", self.stub.Deposit(request).balance',
    ),
)
