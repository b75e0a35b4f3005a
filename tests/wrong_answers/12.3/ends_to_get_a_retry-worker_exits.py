"""The worker ends its process when label raises, so that the server fails the job; no worker may end for that."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/12.3/one_by_one.py",
    (
        """\
import time
""",
        """\
import os
import time
""",
    ),
    (
        """\
        label(job.data.decode())
""",
        """\
        try:
            label(job.data.decode())
        except Exception:
            os._exit(1)
""",
    ),
)
