"""The worker announces a pledge after it has acknowledged the job."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        """    if approved:
        asyncio.run(announce(env, pledge))
""",
        "    return pledge if approved else None\n",
    ),
    (
        "            try:\n                settle(",
        """            paid = None
            try:
                paid = settle(""",
    ),
    (
        "            channel.basic_ack(delivery.delivery_tag)\n",
        """            channel.basic_ack(delivery.delivery_tag)
            if paid:
                asyncio.run(announce(env, paid))
""",
    ),
)
