"""The new epoch is the one after that which the leader knows."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/11.2/2.py",
    (
        "epoch = 1 + max(known.epoch for known in await self.majority(AskEpoch(), ctx))",
        "epoch = self.promised + 1",
    ),
)
