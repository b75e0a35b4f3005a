"""A missing decision is treated as an abort, but is not logged."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/wrong/commits_without_decision.py",
    (
        """\
    log.execute("INSERT INTO decisions VALUES (%s, 'commit') ON CONFLICT DO NOTHING", [txid])
    (decision,) = log.execute("SELECT decision FROM decisions WHERE txid = %s", [txid]).fetchone()
    return decision
""",
        """\
    row = log.execute("SELECT decision FROM decisions WHERE txid = %s", [txid]).fetchone()
    return row[0] if row else "abort"
""",
    ),
)
