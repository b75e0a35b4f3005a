"""The queues in which jobs wait are not durable."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/base/1.py",
    (
        'channel.queue_declare(f"{queue}.retry.{delay_ms}", durable=True, arguments=back)',
        'channel.queue_declare(f"{queue}.retry.{delay_ms}", arguments=back)',
    ),
)
