"""Break requirement 7: a read returns a write whose handler is still polling, and the shard crashes before it
saves."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/right/saves_before_every_reply.py",
    (
        """\
        visible = [version for version in versions.values() if version[0] <= message.timestamp]
        ctx.save(keys=self.keys)
""",
        """\
        visible = [version for version in versions.values() if version[0] <= message.timestamp]
""",
    ),
)
