"""Deletes the event before it is published: a death or a broken connection between the two loses the parcel."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/14.1/base/1.py",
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
