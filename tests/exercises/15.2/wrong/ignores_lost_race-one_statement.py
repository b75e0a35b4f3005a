"""Inserts and reads in one statement, whose snapshot misses a commit that the insert waited for.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/right/insert_then_read.py",
    (
        """\
    log.execute("INSERT INTO decisions VALUES (%s, 'abort') ON CONFLICT DO NOTHING", [txid])
    return log.execute("SELECT decision FROM decisions WHERE txid = %s", [txid]).fetchone()[0]
""",
        """\
    row = log.execute(
        "WITH new AS (INSERT INTO decisions VALUES (%s, 'abort') ON CONFLICT DO NOTHING) "
        "SELECT decision FROM decisions WHERE txid = %s",
        [txid, txid],
    ).fetchone()
    return row[0] if row else "abort"
""",
    ),
)
