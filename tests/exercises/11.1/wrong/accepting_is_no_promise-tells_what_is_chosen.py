"""An acceptor that accepts a higher ballot leaves its promise as it was, and so accepts a lower one afterwards,
which comes late. Breaks 'all clients are told the same value' when an acceptor has missed the Prepare."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/2.py",
    (
        """\
            self.promised = message.ballot
            self.accepted = [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
""",
        """\
            self.accepted = [message.ballot, message.value]
            ctx.save(accepted=self.accepted)
""",
    ),
)
