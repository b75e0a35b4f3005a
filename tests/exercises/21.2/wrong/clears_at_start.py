"""The API empties Redis when it starts."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        "        self.store = open_store(env)\n",
        """        self.store = open_store(env)
        self.store.flushdb()
""",
    ),
)
