"""The API tests the ID, and then stores the pledge."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "        stored = self.store.eval(ACCEPT, 0, request.id, wanted)\n",
        """        stored = self.store.hget('pledges', request.id)
        if stored is None:
            self.store.hset('pledges', request.id, wanted)
            stored = wanted
""",
    ),
)
