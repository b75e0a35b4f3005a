"""The clock is that of what was read."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.3/right/compares_each_writer.py",
    (
        "clock[writer] = clock.get(writer, 0) + 1",
        "clock[writer] = clock.get(writer, 0)",
    ),
)
