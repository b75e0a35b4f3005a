"""The teller asks again only after UNAVAILABLE and gives up at the first DEADLINE_EXCEEDED. Breaks 'try up to
attempts times'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/a_lock_for_each_client.py",
    (
        "if error.code() not in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED):",
        "if error.code() != grpc.StatusCode.UNAVAILABLE:",
    ),
)
