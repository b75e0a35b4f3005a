"""After publishing it reads the outbox anew and deletes all of it: an order that was paid meanwhile is never
packed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/base/1.py",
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
