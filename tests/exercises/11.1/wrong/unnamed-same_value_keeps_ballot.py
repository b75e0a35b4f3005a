"""Keeps the old ballot when it accepts the same value again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/3.py",
    (
        """\
            self.accepted_proposal = [message.ballot, message.value]
""",
        """\
            self.accepted_proposal = (
                self.accepted_proposal
                if self.accepted_proposal[1:] == [message.value]
                else [message.ballot, message.value]
            )
""",
    ),
)
