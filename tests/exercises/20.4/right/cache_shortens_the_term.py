"""Use a short term, and allow for drift at the cache."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    (
        """\
LEASE_S = 1.0
ORIGIN_LEASE_S = LEASE_S * 1.11""",
        """\
LEASE_S = 0.6
ORIGIN_LEASE_S = LEASE_S""",
    ),
    (
        "self.entries[key] = (fill.value, start + fill.lease_s)",
        "self.entries[key] = (fill.value, start + fill.lease_s * 0.9)",
    ),
)
