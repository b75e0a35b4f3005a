"""pay swallows a broken connection to the store: it returns although nothing may have been written, and the order is
never packed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/base/1.py",
    (
        """\
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": json.dumps({"id": order, "order": order})})
""",
        """\
    try:
        write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": json.dumps({"id": order, "order": order})})
    except OSError:
        pass
""",
    ),
)
