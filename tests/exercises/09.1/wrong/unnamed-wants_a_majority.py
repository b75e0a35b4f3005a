"""Names a leader only while it hears a majority, so the small side of a cut has none."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/right/everybody_beats.py",
    (
        "ctx.reply(message, Leads(max(self.living)))",
        "ctx.reply(message, Leads(max(self.living) if len(self.living) > (len(ctx.peers) + 1) / 2 else None))",
    ),
)
