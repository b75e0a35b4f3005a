"""A failed job returns to the head of the queue, so two jobs of a repeated pledge block both workers."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/right/blind_rabbitmq.py",
    (
        '            channel.basic_publish("", "charges", body, PERSISTENT)  # Retry at the back of the queue.\n'
        "            channel.basic_ack(method.delivery_tag)\n",
        "            channel.basic_nack(method.delivery_tag, requeue=True)\n",
    ),
)
