"""Break requirement 7: after a restart and a backward clock step, a write gets the timestamp of a saved one.

This answer is model-written, without knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/base/2.py",
    (
        """\
        self.writes = ctx.load("writes", {})
""",
        """\
        self.writes = ctx.load("writes", {})
        self.used = {}
""",
    ),
    (
        "used = [stamp for stamp, key, _ in self.writes.values() if key == message.key]",
        "used = self.used.setdefault(message.key, [])",
    ),
    (
        """\
            self.writes[message.write_id] = [timestamp, message.key, message.value]
""",
        """\
            self.writes[message.write_id] = [timestamp, message.key, message.value]
            used.append(timestamp)
""",
    ),
)
