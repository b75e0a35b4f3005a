"""The relay has no publisher confirms."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "    channel.confirm_delivery()\n",
        "",
    ),
)
