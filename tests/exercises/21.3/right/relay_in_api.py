"""Each API process relays the outbox."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "        relay(store, channel)\n",
        "",
    ),
    (
        "    server.wait_for_termination()\n",
        """    store, channel = open_store(env), open_queue(env)
    while True:
        relay(store, channel)
        channel.connection.sleep(0.1)
""",
    ),
)
