"""Asks each node once: a message that gets lost is never sent again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/right/one_after_the_other.py",
    (
        """\
        answers = {}
        while len(answers) <= len(ctx.peers) / 2:
            for node in (ctx.me, *ctx.peers):
                if node not in answers:
                    with contextlib.suppress(TimeoutError):  # lost, dead or cut off: perhaps in the next round
                        answers[node] = await ctx.rpc(node, question, 0.1)
        return list(answers.values())
""",
        """\
        answers = []
        for node in (ctx.me, *ctx.peers):
            ctx.spawn(self.ask(node, question, answers, ctx))
        while len(answers) <= len(ctx.peers) / 2:
            await ctx.sleep(0.005)
        return list(answers)

    async def ask(self, node, question, answers, ctx):
        with contextlib.suppress(TimeoutError):
            answers.append(await ctx.rpc(node, question, 5))
""",
    ),
)
