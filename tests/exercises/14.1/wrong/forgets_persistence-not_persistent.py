"""The messages are not persistent: what waits in the queue is lost when the broker dies."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/right/confirm_then_delete.py",
    (
        """\
        lasting = pika.BasicProperties(delivery_mode=2)
        for key, event in waiting.items():
            channel.basic_publish("", "pack", event.encode(), lasting, mandatory=True)
""",
        """\
        for key, event in waiting.items():
            channel.basic_publish("", "pack", event.encode(), mandatory=True)
""",
    ),
)
