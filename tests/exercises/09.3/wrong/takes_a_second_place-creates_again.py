"""Knows its place only from create's answer; when that is lost it takes a second place, behind its own."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.3/right/looks_each_round.py",
    (
        """\
    me, leaving, unsure = uuid.uuid4().hex, False, False
""",
        """\
    me, leaving, unsure = uuid.uuid4().hex, False, False
    taken = None
""",
    ),
    (
        "mine = next((name for name in line if name.startswith(me)), None)",
        'mine = next((name for name in line if f"/line/{name}" == taken), None)',
    ),
    (
        'client.create(f"/line/{me}-", ephemeral=True, sequence=True)',
        'taken = client.create(f"/line/{me}-", ephemeral=True, sequence=True)',
    ),
)
