"""Price is tried five times at most, though time is left. Breaks 'Retry Price at each UNAVAILABLE'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/one_deadline_on_own_clock.py",
    ("import itertools\n", ""),
    ("for attempt in itertools.count():", "for attempt in range(5):"),
    (
        "if error.code() is not grpc.StatusCode.UNAVAILABLE:",
        "if error.code() is not grpc.StatusCode.UNAVAILABLE or attempt == 4:",
    ),
)
