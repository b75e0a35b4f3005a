"""basic_publish returns None, whatever happens."""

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
                        properties = pika.BasicProperties(delivery_mode=2)
                        if channel.basic_publish("shop", key, order, properties, mandatory=True):
                            queued.append(order)
""",
    ),
)
