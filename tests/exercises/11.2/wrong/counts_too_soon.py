"""The newest log counts as soon as the leader has found it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/2.py",
    (
        """\
        await self.majority(NewLeader(epoch, newest.log), ctx)
        self.leads, self.commit = epoch, len(newest.log)
""",
        """\
        self.commit = len(newest.log)
        await self.majority(NewLeader(epoch, newest.log), ctx)
        self.leads = epoch
""",
    ),
)
