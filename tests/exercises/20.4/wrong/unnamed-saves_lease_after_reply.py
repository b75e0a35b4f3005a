"""Break requirement 4: the origin crashes after it sent a fill and before it saved the lease."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/right/durable_two_second_leases.py",
    ("LEASE_S = 2.0", "LEASE_S = 1.0"),
    (
        """\
            ctx.save(leases=self.leases)
        ctx.reply(message, Fill(self.data.get(message.key, ""), term))
""",
        """\
        ctx.reply(message, Fill(self.data.get(message.key, ""), term))
        ctx.save(leases=self.leases)
""",
    ),
)
