"""A leader renews its lease without testing that it still holds it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/21.3/right/blind_jetstream.py",
    (
        "token = revision = await",
        "token = await",
    ),
    (
        'revision = await leases.update("leader", b"me", last=revision)',
        'token = await leases.put("leader", b"me")',
    ),
)
