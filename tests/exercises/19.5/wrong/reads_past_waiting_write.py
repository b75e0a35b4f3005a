"""A read skips the versions that are still waiting.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/right/promises_to_readers.py",
    (
        """\
        found = [one for one in self.writes.values() if one[1] == message.key and one[0] <= message.timestamp]
""",
        """\
        found = [
            one
            for one in self.writes.values()
            if one[1] == message.key and one[0] <= min(message.timestamp, now_interval(ctx)[0])
        ]
""",
    ),
)
