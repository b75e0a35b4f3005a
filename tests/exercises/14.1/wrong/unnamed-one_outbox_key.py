"""All events have the same key: while one waits, pay writes nothing for the next order and returns, and that is never
packed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/right/confirm_then_delete.py",
    (
        'write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event})',
        'write_new(store, {f"orders/{order}": "paid", "outbox/event": event})',
    ),
)
