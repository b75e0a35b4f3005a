"""Tries three times within a second, and then returns what it has: orders are missing if the broker is away longer."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/index_and_reconnect.py",
    (
        "queued, channel, done = [], None, 0",
        "queued, channel, done, failures = [], None, 0, 0",
    ),
    (
        """\
        except (AMQPError, OSError):
""",
        """\
        except (AMQPError, OSError):
            failures += 1
            if failures > 3:
                return queued
""",
    ),
)
