"""Takes any existing row for a commit.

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
    cursor = log.execute("INSERT INTO decisions VALUES (%s, 'abort') ON CONFLICT DO NOTHING", [txid])
    return "abort" if cursor.rowcount else "commit"
""",
    ),
)
