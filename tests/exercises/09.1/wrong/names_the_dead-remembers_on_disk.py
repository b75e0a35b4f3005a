"""Breaks “two seconds after whatever has happened”: the leader is saved and loaded at the start to be quick, and
only a leader that was heard since then is ever missed; if it has died meanwhile too, its name stays."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/base/2.py",
    (
        """\
        self.leader = None
        self.elect(ctx)
""",
        """\
        self.leader = ctx.load("leader")
        if self.leader in (None, ctx.me) or ctx.me > self.leader:
            self.elect(ctx)
""",
    ),
    (
        """\
        self.leader = None
        ctx.cancel_timer("say it again")
""",
        """\
        self.leader = None
""",
    ),
    (
        """\
            self.leader = sender
""",
        """\
            self.leader = sender
            ctx.save(leader=sender)
""",
    ),
    (
        """\
            self.leader = ctx.me
""",
        """\
            self.leader = ctx.me
            ctx.save(leader=ctx.me)
""",
    ),
)
