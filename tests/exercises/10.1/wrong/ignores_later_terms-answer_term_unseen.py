"""Does not call observe_term for answers: a candidate that is told of a later term stays a candidate in its old one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/right/set_of_voters.py",
    (
        """\
    def on_request_vote_response(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
""",
        """\
    def on_request_vote_response(self, message, sender, ctx):
""",
    ),
)
