"""Every attempt at a pledge adds to a counter."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/base/outbox.py",
    (
        '    store.hset("raised", pledge.id, pledge.cents if approved else 0)\n',
        """    store.hset("raised", pledge.id, pledge.cents if approved else 0)
    store.incrby('total', pledge.cents if approved else 0)
""",
    ),
    (
        'sum(map(int, store.hvals("raised")))',
        "int(store.get('total') or 0)",
    ),
)
