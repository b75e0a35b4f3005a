"""The teller moves on to the next number only after a success, so the deposit after an unknown one may be taken for
its copy. Breaks 'A client numbers its deposits 1, 2, 3' and 'once for each deposit'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/a_lock_for_each_client.py",
    (
        """\
        self.number += 1
        request = pb.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
""",
        """\
        request = pb.DepositRequest(client=self.client, number=self.number + 1, account=account, amount=amount)
""",
    ),
    (
        """\
            else:
""",
        """\
            else:
                self.number += 1
""",
    ),
)
