"""Asks for more than the amount: the whole balance cannot be moved."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.4/right/one_transaction_too.py",
    (
        '"ConditionExpression": "balance >= :amount",',
        '"ConditionExpression": "balance > :amount",',
    ),
)
