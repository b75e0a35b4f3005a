"""The new leader goes on in the epoch that there is."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/2.py",
    (
        "epoch = 1 + max(known.epoch for known in await self.majority(AskEpoch(), ctx))",
        "epoch = max(1, *(known.epoch for known in await self.majority(AskEpoch(), ctx)))",
    ),
    ("if message.epoch > self.promised:", "if message.epoch >= self.promised:"),
)
