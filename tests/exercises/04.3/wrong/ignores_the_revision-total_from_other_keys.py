"""Derives the total from a key for each order, and stores it with put, so a late write restores an old total."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/a_key_for_each_order.py",
    ("        entry = await accounts.get(name)\n", ""),
    (
        "await accounts.update(name, json.dumps(value).encode(), last=entry.revision)",
        "await accounts.put(name, json.dumps(value).encode())",
    ),
)
