"""Rejects after the last failure, though the queue has no dead-letter exchange, so the message is dropped. Breaks
'it goes to the dead-letter queue'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/right/queue_for_each_delay.py",
    (
        """\
                target = f"{queue}.wait.{delays_ms[failures]}" if failures < len(delays_ms) else f"{queue}.dead"
""",
        """\
                if failures >= len(delays_ms):
                    channel.basic_reject(method.delivery_tag, requeue=False)
                    continue
                target = f"{queue}.wait.{delays_ms[failures]}"
""",
    ),
)
