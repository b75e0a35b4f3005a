"""Billing binds #.payment.#, and also gets events of other kinds that have this word further behind."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/06.1/pattern_table.py",
    ('"billing": ["*.payment.#"],', '"billing": ["#.payment.#"],'),
)
