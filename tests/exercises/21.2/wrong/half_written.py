"""The API claims the ID in one write, and stores the pledge in another."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "        stored = self.store.eval(ACCEPT, 0, request.id, wanted)\n",
        """        if self.store.sadd('ids', request.id):
            self.store.hset('pledges', request.id, wanted)
        stored = self.store.hget('pledges', request.id)
""",
    ),
)
