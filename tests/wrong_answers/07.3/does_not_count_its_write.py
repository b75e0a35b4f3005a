"""The clock is that of what was read."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/07.3/compares_each_writer.py",
    (
        "clock[writer] = clock.get(writer, 0) + 1",
        "clock[writer] = clock.get(writer, 0)",
    ),
)
