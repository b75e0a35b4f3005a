"""All events use the same key: while one waits, the next pay writes nothing and returns, and that order is never
packed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/base/1.py",
    (
        'write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": json.dumps({"id": order, "order": order})})',
        'write_new(store, {f"orders/{order}": "paid", "outbox/event": json.dumps({"id": order, "order": order})})',
    ),
)
