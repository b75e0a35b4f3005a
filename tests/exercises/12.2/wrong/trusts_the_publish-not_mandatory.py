"""The copy is confirmed but not mandatory. Breaks 'no message is lost when a waiting queue is deleted'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/right/queue_for_each_delay.py",
    (
        'channel.basic_publish("", target, body, properties, mandatory=True)',
        'channel.basic_publish("", target, body, properties)',
    ),
)
