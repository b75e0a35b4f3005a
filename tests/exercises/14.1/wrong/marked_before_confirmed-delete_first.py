"""Deletes the event before it is published: a death between the two loses the order."""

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
            delete(store, key)
            channel.basic_publish("", "pack", event.encode(), lasting, mandatory=True)
""",
    ),
)
