"""Asks for no confirms: it returns refused and unroutable orders, and those that died with the broker."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/index_and_reconnect.py",
    ("    channel.confirm_delivery()\n", ""),
)
