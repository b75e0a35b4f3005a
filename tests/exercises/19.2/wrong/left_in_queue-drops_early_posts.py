"""A post that is not deliverable is discarded.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/base/1.py",
    (
        """\
                return self.queue.pop((origin, number))
""",
        """\
                return self.queue.pop((origin, number))
        self.queue.clear()
""",
    ),
)
