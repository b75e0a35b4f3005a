"""A decision is deleted when the first participant has applied it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.2/base/1.py",
    (
        """\
            pass  # Another process has applied the same decision.
""",
        """\
            pass  # Another process has applied the same decision.
        log.execute("DELETE FROM decisions WHERE txid = %s", [gid.removeprefix("shop:")])
""",
    ),
)
