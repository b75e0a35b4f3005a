"""The waiting queues are not durable. Breaks 'no message is lost when the broker restarts'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/right/queue_for_each_delay.py",
    (
        'channel.queue_declare(f"{queue}.wait.{delay}", durable=True, arguments={**back, "x-message-ttl": delay})',
        'channel.queue_declare(f"{queue}.wait.{delay}", arguments={**back, "x-message-ttl": delay})',
    ),
)
