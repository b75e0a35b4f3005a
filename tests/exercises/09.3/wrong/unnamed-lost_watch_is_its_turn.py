"""Takes a connection loss while it sets its watch for the predecessor's departure."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.3/right/session_owns_place.py",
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
