"""The write is guarded, the release is not."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.1/right/one_script.py",
    ("redis.call('DEL', KEYS[1])\n", ""),
    (
        """\
        if store.eval(WRITE, 2, "lock", "document", me, text):
""",
        """\
        written = store.eval(WRITE, 2, "lock", "document", me, text)
        store.delete("lock")
        if written:
""",
    ),
)
