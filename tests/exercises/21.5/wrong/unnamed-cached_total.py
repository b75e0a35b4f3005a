"""Each worker computes the total and stores it, so a late write restores an old one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21/right/blind_rabbitmq.py",
    (
        '            total = sum(int(cents) for cents in store.hvals("paid"))\n',
        '            total = int(store.get("total") or 0)\n',
    ),
    (
        "            asyncio.run(announce",
        '            store.set("total", sum(map(int, store.hvals("paid"))))\n            asyncio.run(announce',
    ),
)
