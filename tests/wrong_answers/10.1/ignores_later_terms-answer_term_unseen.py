"""Does not call see_term for answers: a candidate that is told of a later term stays a candidate in its old one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/10.1/set_of_voters.py",
    (
        """\
    def on_vote(self, message, sender, ctx):
        self.see_term(message.term, ctx)
""",
        """\
    def on_vote(self, message, sender, ctx):
""",
    ),
)
