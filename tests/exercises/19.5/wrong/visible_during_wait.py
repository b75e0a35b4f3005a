"""A read does not wait for its version.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/right/promises_to_readers.py",
    (
        """\
        newest, _, value = max(found, default=[0, "", None])
        await self.outwait(newest, ctx)
""",
        """\
        newest, _, value = max(found, default=[0, "", None])
""",
    ),
)
