"""Sends no id at all."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/wrong/new_id_each_time.py",
    ("import uuid\n", ""),
    (
        'publish(broker, {"id": str(uuid.uuid4()), "order": order})',
        'publish(broker, {"order": order})',
    ),
)
