"""Switches confirms on for the first channel only: after a reconnect it returns whatever it has written to the
socket."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/index_and_reconnect.py",
    ("    channel.confirm_delivery()\n", ""),
    (
        "queued, channel, done = [], None, 0",
        "queued, channel, done, first = [], None, 0, True",
    ),
    (
        """\
                channel = connect(rabbit_url)
""",
        """\
                channel = connect(rabbit_url)
                if first:
                    channel.confirm_delivery()
                    first = False
""",
    ),
)
