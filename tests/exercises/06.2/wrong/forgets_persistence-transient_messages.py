"""The messages are not persistent: a restart empties the durable queues."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/index_and_reconnect.py",
    (
        """\

PERSISTENT = pika.BasicProperties(delivery_mode=2)
""",
        "",
    ),
    (
        'channel.basic_publish("shop", key, body, PERSISTENT, mandatory=True)',
        'channel.basic_publish("shop", key, body, mandatory=True)',
    ),
)
