"""The teller's calls have no deadline, so a reply that never comes holds it for ever. Breaks 'each with
timeout=timeout_s'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/a_lock_for_each_client.py",
    (
        "reply = self.stub.Deposit(request, timeout=timeout_s)",
        "reply = self.stub.Deposit(request)",
    ),
)
