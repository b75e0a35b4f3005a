"""A lock without an end."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.1/right/one_script.py",
    (
        'while not store.set("lock", me, nx=True, px=ttl_ms):',
        'while not store.set("lock", me, nx=True):',
    ),
)
