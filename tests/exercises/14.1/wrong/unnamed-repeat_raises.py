"""pay raises when the order is there already: a customer who asks again gets an error though no connection broke."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/right/confirm_then_delete.py",
    (
        """\
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event})
""",
        """\
    if not write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event}):
        raise ValueError(f"{order} is paid already")
""",
    ),
)
