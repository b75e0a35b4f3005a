"""Avoids resending by asking for no answers (acks=0): refused and lost events are reported as kept."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.1/right/delivery_reports.py",
    (
        'producer = Producer({**options, "acks": "all", "enable.idempotence": True})',
        'producer = Producer({**options, "acks": 0})',
    ),
)
