"""Every proposal abandons the running ballot."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/right/accepts_what_others_accepted.py",
    ("elif len(self.waiting) == 1:  # Later clients join the running attempt.", "else:"),
    (
        "self.broadcast(Accepted(message.ballot, message.value), ctx)",
        "ctx.send(sender, Accepted(message.ballot, message.value))",
    ),
    (
        '''\
        """Learner: count the acceptances, and reply to the clients."""
        is_new = self.accepted_proposal != [message.ballot, message.value]
        if is_new and message.ballot >= self.promised_ballot:
            self.on_accept(message, sender, ctx)
''',
        '''\
        """Learner: count the acceptances, and reply to the clients."""
''',
    ),
)
