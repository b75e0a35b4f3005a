"""The new epoch is the one after that which the leader knows."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/2.py",
    (
        "epoch = 1 + max(known.epoch for known in await self.majority(AskEpoch(), ctx))",
        "epoch = self.promised + 1",
    ),
)
