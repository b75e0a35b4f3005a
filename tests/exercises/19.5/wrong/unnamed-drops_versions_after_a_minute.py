"""Break requirement 4: a write deletes the versions that are over a minute old, and a client reads one.

This answer is model-written, without knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/base/2.py",
    (
        """\
            self.writes[message.write_id] = [timestamp, message.key, message.value]
""",
        """\
            self.writes[message.write_id] = [timestamp, message.key, message.value]
            self.writes = {
                name: write
                for name, write in self.writes.items()
                if write[1] != message.key or write[0] > timestamp - 60_000
            }
""",
    ),
)
