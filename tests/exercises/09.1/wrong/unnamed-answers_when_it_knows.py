"""Breaks “Answer each WhoLeads at once, with Leads(None) while you do not know”: during an election the question
is kept until there is a leader."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/base/2.py",
    (
        """\
    def on_who_leads(self, message, sender, ctx):
""",
        """\
    async def on_who_leads(self, message, sender, ctx):
        while self.leader is None:
            await ctx.sleep(0.02)
""",
    ),
)
