"""Chooses the partition with Python's hash(): not the one in which the older events are."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.1/right/delivery_reports.py",
    (
        "producer.produce(topic, text, key=account, on_delivery=report)",
        "producer.produce(topic, text, key=account, partition=hash(account) % 3, on_delivery=report)",
    ),
)
