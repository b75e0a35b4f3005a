"""Takes a change whose revision it has seen for a double: of several keys changed in one step only the first is
copied."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.2/right/always_read_again.py",
    (
        """\
            for _, key, value in changes(url, prefix, revision + 1):
                apply(table, key, value)
""",
        """\
            for at, key, value in changes(url, prefix, revision + 1):
                if at > revision:
                    apply(table, key, value)
                    revision = at
""",
    ),
)
