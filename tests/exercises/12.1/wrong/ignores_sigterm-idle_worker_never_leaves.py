"""Consumes without an inactivity timeout, so an idle worker never looks at its flag. Breaks 'After SIGTERM ...
return'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/script_and_generator.py",
    (
        "for method, _, body in channel.consume(queue, inactivity_timeout=0.2):",
        "for method, _, body in channel.consume(queue):",
    ),
)
