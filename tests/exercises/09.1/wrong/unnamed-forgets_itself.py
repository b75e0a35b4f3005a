"""Names the highest peer that it hears and leaves itself out, so the true leader names the second."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/right/everybody_beats.py",
    ("self.living = {ctx.me}", "self.living = set()"),
    (
        "ctx.reply(message, Leads(max(self.living)))",
        "ctx.reply(message, Leads(max(self.living, default=ctx.me)))",
    ),
)
