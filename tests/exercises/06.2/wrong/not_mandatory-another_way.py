"""Publishes without mandatory: orders without a queue are confirmed, thrown away, and returned."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/index_and_reconnect.py",
    (
        'channel.basic_publish("shop", key, body, PERSISTENT, mandatory=True)',
        'channel.basic_publish("shop", key, body, PERSISTENT)',
    ),
)
