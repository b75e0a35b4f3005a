"""Only the attempt that stores the result announces it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        '    store.hset("raised", pledge.id, pledge.cents if approved else 0)\n    if approved:',
        '    if store.hset("raised", pledge.id, pledge.cents if approved else 0) and approved:',
    ),
)
