"""Retry an interrupted recovery only every two seconds (model-written)."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/right/leader_catches_up_first.py",
    (
        "    async def on_lead(self, message, sender, ctx):",
        """\
    async def call_quorum(self, request, ctx):
        responses = {}
        while True:
            for node in (ctx.me, *ctx.peers):
                if node not in responses:
                    try:
                        responses[node] = await ctx.rpc(node, request, 0.1)
                    except TimeoutError:
                        continue
            if ctx.me in responses and len(responses) >= 2:
                return list(responses.values())
            await ctx.sleep(2.0)

    async def on_lead(self, message, sender, ctx):""",
    ),
    (
        """\
        if self.accepted_epoch != epoch:
            return
        self.current_epoch = most_recent.current_epoch
        self.log = list(most_recent.log)
        ctx.save(current_epoch=self.current_epoch, log=self.log)
""",
        "",
    ),
)
