"""Break requirement 1: an acknowledgement for one key ends the leases of that cache on all
keys.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    (
        "self.leases.setdefault(message.key, {})[sender] = ctx.now() + ORIGIN_LEASE_S",
        'self.leases.setdefault("all", {})[sender] = ctx.now() + ORIGIN_LEASE_S',
    ),
    (
        "holders = self.leases.get(message.key, {})",
        'holders = self.leases.get("all", {})',
    ),
)
