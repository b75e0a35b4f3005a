"""Makes its first connection outside of the retries: if the broker is away at the start, it raises and sends
nothing."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/index_and_reconnect.py",
    (
        "queued, channel, done = [], None, 0",
        "queued, channel, done = [], connect(rabbit_url), 0",
    ),
)
