"""Takes a lease of ten seconds, so a dead leader is not replaced within five."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.2/right/two_loops.py",
    ("lease = grant(url, ttl_s=2)", "lease = grant(url, ttl_s=10)"),
)
