"""A follower adds what it lacks, and keeps what it has."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/2.py",
    (
        """\
            self.epoch, self.log = message.epoch, message.log
""",
        """\
            self.epoch = message.epoch
            self.log += message.log[len(self.log) :]
""",
    ),
)
