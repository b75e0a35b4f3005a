"""The worker charges the pledge of its job, which the API may have refused."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/right/blind_rabbitmq.py",
    (
        "pb.Pledge.FromString(store.get(key))",
        "pb.Pledge.FromString(body)",
    ),
)
