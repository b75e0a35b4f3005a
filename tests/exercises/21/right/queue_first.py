"""There is no outbox: the API queues the whole pledge first, and the worker also stores it if its ID is free."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "        stored = self.store.eval(ACCEPT, 0, request.id, wanted)\n",
        """        channel = open_queue(self.env)
        enqueue(channel, json.dumps([request.id, wanted]))
        channel.connection.close()
        self.store.hsetnx('pledges', request.id, wanted)
        stored = self.store.hget('pledges', request.id)
""",
    ),
    (
        "                settle(env, store, bank, body.decode())\n",
        """                pledge_id, wanted = json.loads(body)
                store.hsetnx('pledges', pledge_id, wanted)
                settle(env, store, bank, pledge_id)
""",
    ),
    (
        "        relay(store, channel)\n",
        "",
    ),
)
