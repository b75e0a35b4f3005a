"""Billing binds #.payment.#, and also gets events of other kinds that have this word further behind."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.1/right/pattern_table.py",
    ('"billing": ["*.payment.#"],', '"billing": ["#.payment.#"],'),
)
