"""Is patient anew whenever somebody speaks."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/base/1.py",
    (
        """\
    def on_request_vote(self, message, sender, ctx):
""",
        """\
    def on_request_vote(self, message, sender, ctx):
        self.reset_election_timer(ctx)
""",
    ),
)
