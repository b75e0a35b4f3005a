"""The worker marks a job as taken, and skips it when it is delivered again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "                settle(env, store, bank, body.decode())\n",
        """                if store.sadd('taken', body):
                    settle(env, store, bank, body.decode())
""",
    ),
    (
        "                time.sleep(0.1)\n",
        """                store.srem('taken', body)
                time.sleep(0.1)
""",
    ),
)
