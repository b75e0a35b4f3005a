"""Takes the client's name for enough."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/1.py",
    (
        """\
        self.stub, self.client, self.number = stub, client, 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        self.number += 1
""",
        """\
        self.stub, self.client, self.number = stub, client, 1

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
""",
    ),
)
