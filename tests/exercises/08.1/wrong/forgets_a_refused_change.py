"""A refused write is the end of it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.1/right/one_script.py",
    (
        """\
        if store.eval(WRITE, 2, "lock", "document", me, text):
            return
""",
        """\
        store.eval(WRITE, 2, "lock", "document", me, text)
        return
""",
    ),
)
