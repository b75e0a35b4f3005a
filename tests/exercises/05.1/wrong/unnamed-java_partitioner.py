"""Takes Java's hash, though the older events came from confluent_kafka: accounts change partitions."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.1/right/delivery_reports.py",
    (
        'producer = Producer({**options, "acks": "all", "enable.idempotence": True})',
        'producer = Producer({**options, "acks": "all", "enable.idempotence": True, "partitioner": "murmur2_random"})',
    ),
)
