"""Waits for 20 ms, and then proposes a request without checking that it is still the leader."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.5/right/number_and_term.py",
    (
        "        self.waiting[self.propose(",
        "        ctx.spawn(self.propose_later(message, command, ctx))\n\n"
        "    async def propose_later(self, message, command, ctx):\n"
        "        await ctx.sleep(0.02)\n"
        "        self.waiting[self.propose(",
    ),
)
