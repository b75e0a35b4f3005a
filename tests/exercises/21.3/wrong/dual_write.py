"""The API stores the pledge, and then publishes its job."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "        stored = self.store.eval(ACCEPT, 0, request.id, wanted)\n",
        """        if self.store.hsetnx('pledges', request.id, wanted):
            channel = open_queue(self.env)
            enqueue(channel, request.id)
            channel.connection.close()
        stored = self.store.hget('pledges', request.id)
""",
    ),
)
