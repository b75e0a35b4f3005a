"""Adopts the ballot of any rejection, so a delayed one lowers its promise."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/3.py",
    ("        self.highest_round = 0  # This is the highest round that a rejection has reported.\n", ""),
    (
        "round_number = max(self.promised_ballot[0], self.highest_round) + 1",
        "round_number = self.promised_ballot[0] + 1",
    ),
    (
        "self.highest_round = max(self.highest_round, message.promised_ballot[0])",
        "self.promised_ballot = message.promised_ballot",
    ),
    (
        """\
                self.reply_to_clients(self.chosen, ctx)
""",
        """\
                self.reply_to_clients(self.chosen, ctx)
        ### END SOLUTION
""",
    ),
)
