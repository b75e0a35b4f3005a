"""The queue survives the restart, what is in it does not."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/one_by_one.py",
    (
        'channel.basic_publish("shop", key, order, pika.BasicProperties(delivery_mode=2), mandatory=True)',
        'channel.basic_publish("shop", key, order, pika.BasicProperties(), mandatory=True)',
    ),
)
