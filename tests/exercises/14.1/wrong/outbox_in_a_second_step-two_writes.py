"""Writes the payment, then the event: if the front dies between the two, the order is paid and never packed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/base/1.py",
    (
        """\
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": json.dumps({"id": order, "order": order})})
""",
        """\
    if write_new(store, {f"orders/{order}": "paid"}):
        write_new(store, {f"outbox/{order}": json.dumps({"id": order, "order": order})})
""",
    ),
)
