"""Break requirement 4: a predecessor is delayed for more than ten seconds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/right/parents_named_by_text.py",
    (
        """\

    def on_linked(self, message, sender, ctx):
""",
        """\

    def on_timer(self, name, ctx):
        self.on_linked(Linked(name, []), ctx.me, ctx)

    def on_linked(self, message, sender, ctx):
""",
    ),
    (
        """\
            self.held[message.text] = set(message.parents)
""",
        """\
            self.held[message.text] = set(message.parents)
            ctx.set_timer(message.text, 10)
""",
    ),
)
