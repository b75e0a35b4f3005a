"""Returns early when no entries come: followers do not learn from heartbeats what is committed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/right/first_conflict.py",
    (
        """\
            return None
""",
        """\
            return None
        if not message.entries:
            return message.prev_log_index
""",
    ),
)
