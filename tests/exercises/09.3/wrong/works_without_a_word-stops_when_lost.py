"""Stops only at LOST, not at SUSPENDED; that comes after reconnecting, when the next one works already."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.3/right/state_listener.py",
    (
        """\
    def wake(what):
        changed.set()
""",
        """\
    def wake(what):  # a state of the connection, or the event of a watch
        if what not in ("SUSPENDED", "CONNECTED"):
            changed.set()
""",
    ),
)
