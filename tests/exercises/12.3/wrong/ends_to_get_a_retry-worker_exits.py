"""The worker ends its process when label raises, so that the server fails the job; no worker may end for that."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.3/right/one_by_one.py",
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
