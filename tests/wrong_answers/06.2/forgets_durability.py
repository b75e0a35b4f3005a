"""The messages are persistent, their queue is not."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/06.2/one_by_one.py",
    (
        'channel.queue_declare("orders", durable=True)',
        'channel.queue_declare("orders")',
    ),
)
