"""Does not answer WhoLeads during an election, where it should say Leads(None) at once."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/right/classic_bully.py",
    (
        """\
        ctx.reply(message, Leads(self.leader))
""",
        """\
        if self.leader is not None:
            ctx.reply(message, Leads(self.leader))
""",
    ),
)
