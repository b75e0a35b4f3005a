"""After sending, reads the outbox again and deletes all of it: an event that came meanwhile is never sent."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/right/confirm_then_delete.py",
    (
        """\
            delete(store, key)
""",
        """\
    for key in read(store, "outbox/")[0]:
        delete(store, key)
""",
    ),
)
