"""Acknowledges in a finally, so also when the copy came back. Breaks 'no message is lost when a waiting queue is
deleted'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/right/queue_for_each_delay.py",
    (
        """\
            channel.basic_ack(method.delivery_tag)
""",
        """\
            finally:
                channel.basic_ack(method.delivery_tag)
""",
    ),
)
