"""The idempotency key is made from the donor and the amount."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "idempotency_key=pledge.id",
        "idempotency_key=f'{pledge.donor}:{pledge.cents}'",
    ),
)
