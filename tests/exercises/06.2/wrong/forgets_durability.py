"""The messages are persistent, their queue is not."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/one_by_one.py",
    (
        'channel.queue_declare("orders", durable=True)',
        'channel.queue_declare("orders")',
    ),
)
