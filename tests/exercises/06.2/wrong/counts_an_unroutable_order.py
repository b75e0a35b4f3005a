"""Publishes as mandatory, but appends each order first, so an unroutable one stays in the result."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/one_by_one.py",
    (
        """\
                        channel.basic_publish("shop", key, order, pika.BasicProperties(delivery_mode=2), mandatory=True)
                        queued.append(order)
""",
        """\
                        queued.append(order)
                        channel.basic_publish("shop", key, order, pika.BasicProperties(delivery_mode=2), mandatory=True)
""",
    ),
)
