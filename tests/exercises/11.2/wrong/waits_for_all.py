"""Breaks “With a majority up and connected, a node takes writes one second after Lead”: it wants the logs of all
three nodes, and waits for ever while one is dead."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/3.py",
    (
        """\
            histories = await self.majority(NewEpoch(epoch), ctx)
""",
        """\
            histories = []
            for node in (ctx.me, *ctx.peers):
                while True:
                    try:
                        histories.append(await ctx.rpc(node, NewEpoch(epoch), 0.1))
                        break
                    except TimeoutError:
                        pass
""",
    ),
)
