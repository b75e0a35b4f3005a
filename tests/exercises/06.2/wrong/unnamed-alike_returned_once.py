"""Returns a body only once, even if two orders are alike and both are queued."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/index_and_reconnect.py",
    (
        """\
            queued.append(body)
""",
        """\
            if body not in queued:
                queued.append(body)
""",
    ),
)
