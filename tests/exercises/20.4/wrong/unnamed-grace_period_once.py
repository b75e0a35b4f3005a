"""The origin honors its earlier leases only after its first restart."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    (
        "        self.grace_end = ctx.now() + ORIGIN_LEASE_S\n",
        """\
        self.grace_end = ctx.load("grace_end", None) or ctx.now() + ORIGIN_LEASE_S
        if self.data:
            ctx.save(grace_end=self.grace_end)
""",
    ),
)
