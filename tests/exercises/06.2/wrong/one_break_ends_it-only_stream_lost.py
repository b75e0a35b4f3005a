"""Catches only a lost stream, not the refused connection that follows it: it raises while the broker is away."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/index_and_reconnect.py",
    ("except (AMQPError, OSError):", "except pika.exceptions.StreamLostError:"),
)
