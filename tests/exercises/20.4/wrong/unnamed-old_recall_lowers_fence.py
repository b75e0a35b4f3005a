"""A late duplicate of an invalidation lets the cache accept a fill that a later one has revoked."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/right/renews_numbered_leases.py",
    ("max(self.fence[m.key], m.version)", "m.version"),
)
