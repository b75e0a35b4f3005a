"""Writes the order and the event in two steps: a death between them leaves an order paid and never packed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/right/confirm_then_delete.py",
    (
        """\
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event})
""",
        """\
    write_new(store, {f"orders/{order}": "paid"})
    write_new(store, {f"outbox/{order}": event})
""",
    ),
)
