"""Makes customer_name required, which no old program sends. Breaks 'also when an order lacks a field'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.2/right/plain_text.py",
    ("6: string customer_name,", "6: required string customer_name,"),
)
