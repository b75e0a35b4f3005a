"""An error of the bank counts as a refusal."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "                enqueue(channel, body.decode())  # At the back of the queue, it holds up no other pledge.\n",
        "                store.hset('raised', body.decode(), 0)\n",
    ),
)
