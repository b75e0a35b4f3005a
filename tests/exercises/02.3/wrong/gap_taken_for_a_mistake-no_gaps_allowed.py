"""The bank accepts only the very next number. Breaks 'one that it gave up may be missing'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/a_lock_for_each_client.py",
    (
        """\
            if request.number > session.number:
                session.balance = self.ledger.add(request.account, request.amount)
                session.number = request.number
            elif request.number < session.number:
""",
        """\
            if request.number == session.number + 1:
                session.balance = self.ledger.add(request.account, request.amount)
                session.number = request.number
            elif request.number != session.number:
""",
    ),
)
