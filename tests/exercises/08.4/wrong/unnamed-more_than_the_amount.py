"""Asks for balance > amount. Breaks "False if the source has too little": an account that has exactly the amount has
enough, and is refused."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.4/base/1.py",
    (
        '"ConditionExpression": "balance >= :a",',
        '"ConditionExpression": "balance > :a",',
    ),
)
