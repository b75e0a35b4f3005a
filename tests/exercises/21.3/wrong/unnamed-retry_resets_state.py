"""A repeated Make sets the pledge back to pending."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "        stored = self.store.eval(ACCEPT, 0, request.id, wanted)\n",
        """        stored = self.store.eval(ACCEPT, 0, request.id, wanted)
        self.store.hdel('raised', request.id)
""",
    ),
)
