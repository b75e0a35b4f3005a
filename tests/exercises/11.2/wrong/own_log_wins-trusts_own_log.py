"""Hands out its own log whatever the others have, so acknowledged writes that it missed are lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/1.py",
    (
        """\
        histories = await self.majority(NewEpoch(epoch), ctx)
        log = list(max(histories, key=lambda history: (history.epoch, len(history.log))).log)
""",
        """\
        await self.majority(NewEpoch(epoch), ctx)
        log = list(self.log)
""",
    ),
)
