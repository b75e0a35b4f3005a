"""Lets unused delay queues expire, but declares a queue again for each job, which renews it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/right/queue_for_each_delay.py",
    ('"x-message-ttl": delay}', '"x-message-ttl": delay, "x-expires": delay + 60_000}'),
    (
        "                channel.basic_publish(",
        """                for delay in delays_ms[failures : failures + 1]:
                    limits = {"x-message-ttl": delay, "x-expires": delay + 60_000}
                    channel.queue_declare(target, durable=True, arguments=back | limits)
                channel.basic_publish(""",
    ),
)
