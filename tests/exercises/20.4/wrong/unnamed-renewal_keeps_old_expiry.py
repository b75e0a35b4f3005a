"""Break requirement 1: a cache renews a lease that is still running at the origin, which does
not extend it.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    (
        """\
        if term:
""",
        """\
        expiry = self.leases.get(message.key, {}).get(sender)
        if term and (expiry is None or expiry < ctx.now()):
""",
    ),
)
