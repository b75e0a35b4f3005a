"""Thinks acks=all is enough: when an answer is lost, the client sends again and events are there twice."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.1/right/delivery_reports.py",
    (
        'producer = Producer({**options, "acks": "all", "enable.idempotence": True})',
        'producer = Producer({**options, "acks": "all"})',
    ),
)
