"""The worker exits when label raises, to have the server fail the job; but no worker may end for that reason."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.3/right/one_by_one.py",
    (
        """\
import time
""",
        """\
import sys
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
            sys.exit(1)
""",
    ),
)
