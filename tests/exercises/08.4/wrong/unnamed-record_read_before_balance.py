"""Reads the record before the balance, so a concurrent duplicate that empties the account looks like a refusal."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/08.4/right/compare_and_set.py",
    (
        """\
        has, gets = balance(client, source), balance(client, target)
        if done(client, transfer):
            return True
""",
        """\
        if done(client, transfer):
            return True
        has, gets = balance(client, source), balance(client, target)
""",
    ),
)
