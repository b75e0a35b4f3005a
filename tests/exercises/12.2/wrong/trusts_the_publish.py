"""The publish has returned, so the copy is in its queue."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.2/base/1.py",
    ("    channel.confirm_delivery()\n", ""),
    (
        'channel.basic_publish("", target, body, properties, mandatory=True)',
        'channel.basic_publish("", target, body, properties)',
    ),
)
