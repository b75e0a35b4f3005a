"""Writes the event, then the payment: if the front dies between the two, an order is packed that nobody has paid."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/base/1.py",
    (
        """\
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": json.dumps({"id": order, "order": order})})
""",
        """\
    write_new(store, {f"outbox/{order}": json.dumps({"id": order, "order": order})})
    write_new(store, {f"orders/{order}": "paid"})
""",
    ),
)
