"""pay hides a broken connection and returns: the customer thinks it is paid, and nothing will be packed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/right/confirm_then_delete.py",
    (
        """\
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event})
""",
        """\
    try:
        write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event})
    except OSError:
        pass
""",
    ),
)
