"""Marks a run in a table so that runs do not overlap. After a crash, every later call finds the mark."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/right/insert_then_read.py",
    (
        "        for name, url in participants.items():",
        """\
        try:
            log.execute("CREATE TABLE recovery_is_running ()")
        except psycopg.errors.DuplicateTable:
            return []
        for name, url in participants.items():""",
    ),
    (
        "    return unreachable",
        """\
        log.execute("DROP TABLE recovery_is_running")
    return unreachable""",
    ),
)
