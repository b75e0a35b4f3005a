"""Get returns an empty status for an unknown ID."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        'context.abort(grpc.StatusCode.NOT_FOUND, "no such pledge")',
        "pb.Status()",
    ),
)
