"""The teller numbers attempts and not deposits, so the bank cannot tell a copy. Breaks 'lost replies change no
balance'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/one_lock_and_a_dict.py",
    (
        """\
        self.number += 1
        request = pb.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        for _ in range(attempts):
""",
        """\
        for _ in range(attempts):
            self.number += 1
            request = pb.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
""",
    ),
)
