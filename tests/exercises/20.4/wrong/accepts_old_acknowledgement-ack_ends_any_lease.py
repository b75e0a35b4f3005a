"""Break requirement 2: a late acknowledgement ends a newer lease."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/right/expiry_identifies_the_lease.py",
    ("if leases.get(sender) == message.expiry:", "if sender in leases:"),
)
