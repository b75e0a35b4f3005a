"""The status has no state."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "    state = pb.PENDING\n",
        "    state = None\n",
    ),
)
