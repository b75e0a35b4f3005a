"""A transaction that has disappeared raises an exception."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/base/1.py",
    (
        """\
        try:
            participant.execute(sql.SQL(statement).format(gid))
        except psycopg.errors.UndefinedObject:
            pass  # Another process has applied the same decision.
""",
        """\
        participant.execute(sql.SQL(statement).format(gid))
""",
    ),
)
