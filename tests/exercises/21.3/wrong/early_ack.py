"""The worker acknowledges a job before it does the work."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "        if delivery:\n",
        """        if delivery:
            channel.basic_ack(delivery.delivery_tag)
""",
    ),
    (
        "            channel.basic_ack(delivery.delivery_tag)\n        relay",
        "        relay",
    ),
)
