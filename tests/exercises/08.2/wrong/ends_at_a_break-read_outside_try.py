"""Guards the watch but not the read: a read while the connection is down ends the mirror."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.2/right/always_read_again.py",
    (
        """\
        try:
            fresh, revision = read(url, prefix)
            replace(table, fresh)
""",
        """\
        fresh, revision = read(url, prefix)
        replace(table, fresh)
        try:
""",
    ),
)
