"""Deletes the event in a finally: it is struck off also when the connection broke, and the order is never packed."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/right/confirm_then_delete.py",
    (
        """\
            channel.basic_publish("", "pack", event.encode(), lasting, mandatory=True)
            delete(store, key)
""",
        """\
            try:
                channel.basic_publish("", "pack", event.encode(), lasting, mandatory=True)
            finally:
                delete(store, key)
""",
    ),
)
