"""Takes a connection loss while it sets its watch for the predecessor's departure."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/09.3/session_owns_place.py",
    (
        """\
                time.sleep(0.1)
""",
        """\
                if not work():
                    return leave(client, path)
""",
    ),
)
