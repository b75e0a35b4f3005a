"""Does not enter the later term of whoever asks for a vote."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/base/1.py",
    (
        """\
    def on_request_vote(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
""",
        """\
    def on_request_vote(self, message, sender, ctx):
""",
    ),
)
