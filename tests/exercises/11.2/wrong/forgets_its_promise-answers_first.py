"""Tells its log, and saves afterwards whom it has promised to follow."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/wrong/keeps_the_old_epoch-one_promise_for_two.py",
    (
        """\
        epoch = max(newest, self.promised) + 1
""",
        """\
        # Each node has numbers of its own, so that no two leaders ever share an epoch.
        nodes = sorted((ctx.me, *ctx.peers))
        epoch = (max(newest, self.promised) // len(nodes) + 1) * len(nodes) + nodes.index(ctx.me)
""",
    ),
    (
        """\
            ctx.save(promised=self.promised)
            ctx.reply(message, History(self.epoch, self.log))
""",
        """\
            ctx.reply(message, History(self.epoch, self.log))
            ctx.save(promised=self.promised)
""",
    ),
)
