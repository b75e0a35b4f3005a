"""Orders the messages by their last arrival, not the first: repetitions make and hide late ones."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.3/right/newest_per_key.py",
    (
        "for message in dict.fromkeys(received):",
        "for message in sorted(counts, key={message: at for at, message in enumerate(received)}.get):",
    ),
)
