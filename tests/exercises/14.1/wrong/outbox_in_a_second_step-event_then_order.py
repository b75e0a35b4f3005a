"""Writes the event first and the order second: a death between them has something packed that nobody has paid."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/right/confirm_then_delete.py",
    (
        """\
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event})
""",
        """\
    write_new(store, {f"outbox/{order}": event})
    write_new(store, {f"orders/{order}": "paid"})
""",
    ),
)
