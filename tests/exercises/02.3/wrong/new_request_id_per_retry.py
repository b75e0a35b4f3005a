"""Gives each attempt a number of its own."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/1.py",
    (
        """\
        self.number += 1
        request = greeter_pb2.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        for _ in range(attempts):
            try:
""",
        """\
        for _ in range(attempts):
            self.number += 1
            try:
                request = greeter_pb2.DepositRequest(
                    client=self.client, number=self.number, account=account, amount=amount
                )
""",
    ),
)
