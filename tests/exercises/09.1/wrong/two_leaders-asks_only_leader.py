"""Looks for the highest only when its present leader is silent, so a higher node that is back is not noticed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/right/asks_from_top.py",
    (
        """\
            self.leader = await self.highest(ctx)
""",
        """\
            if self.leader is None:
                self.leader = await self.highest(ctx)
            elif self.leader != ctx.me:
                try:
                    await ctx.rpc(self.leader, Election(), timeout_s=0.1)
                except TimeoutError:
                    self.leader = await self.highest(ctx)
""",
    ),
)
