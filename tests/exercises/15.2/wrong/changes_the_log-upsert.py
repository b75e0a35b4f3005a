"""The abort overwrites a commit that was logged after the first read."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/base/1.py",
    (
        """\
    log.execute("INSERT INTO decisions VALUES (%s, 'abort') ON CONFLICT DO NOTHING", [txid])
    (decision,) = log.execute("SELECT decision FROM decisions WHERE txid = %s", [txid]).fetchone()
    return decision
""",
        """\
    row = log.execute("SELECT decision FROM decisions WHERE txid = %s", [txid]).fetchone()
    if row:
        return row[0]
    log.execute(
        "INSERT INTO decisions VALUES (%s, 'abort') ON CONFLICT (txid) DO UPDATE SET decision = 'abort'", [txid]
    )
    return "abort"
""",
    ),
)
