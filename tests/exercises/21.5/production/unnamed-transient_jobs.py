"""The jobs do not survive a restart of the broker."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "pika.DeliveryMode.Persistent",
        "pika.DeliveryMode.Transient",
    ),
)
