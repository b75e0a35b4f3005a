"""Break requirement 4: the clock steps back between two writes, so the later arrival has the smaller timestamp."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/right/first_free_timestamp_per_key.py",
    (
        "ctx.reply(message, ValueAt(max(visible)[1] if visible else None))",
        "ctx.reply(message, ValueAt(visible[-1][1] if visible else None))",
    ),
)
