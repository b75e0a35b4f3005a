"""SETNX, and then EXPIRE."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.1/right/one_script.py",
    (
        """\
        while not store.set("lock", me, nx=True, px=ttl_ms):
            time.sleep(0.01)
""",
        """\
        while not store.setnx("lock", me):
            time.sleep(0.01)
        store.pexpire("lock", ttl_ms)
""",
    ),
)
