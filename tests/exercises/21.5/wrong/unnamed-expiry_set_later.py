"""The leader's key gets its expiry only from the first renewal."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21.5/wrong/token_too_low-drawn_after_the_lease.py",
    (
        'r.set("leader", me, nx=True, px=int(lease * 1000))',
        'r.setnx("leader", me)',
    ),
)
