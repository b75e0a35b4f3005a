"""Every pledge under a used ID is refused."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "        stored = self.store.eval(ACCEPT, 0, request.id, wanted)\n",
        "        stored = wanted if self.store.hsetnx('pledges', request.id, wanted) else None\n",
    ),
)
