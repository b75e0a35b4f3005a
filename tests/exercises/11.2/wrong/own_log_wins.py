"""The new leader brings its own log to the others."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/wrong/longest_log_wins.py",
    (
        """\
        histories = await self.majority(NewEpoch(epoch), ctx)
        newest = max(histories, key=lambda history: len(history.log))
        await self.majority(NewLeader(epoch, newest.log), ctx)
        self.leads, self.commit = epoch, len(newest.log)
""",
        """\
        await self.majority(NewEpoch(epoch), ctx)
        await self.majority(NewLeader(epoch, self.log), ctx)
        self.leads, self.commit = epoch, len(self.log)
""",
    ),
)
