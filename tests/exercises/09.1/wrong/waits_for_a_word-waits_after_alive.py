"""After an Alive it waits without a timeout; if the higher node dies before it has won, nobody leads."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/right/classic_bully.py",
    ('ctx.set_timer("missed", 0.5)', 'ctx.cancel_timer("missed")'),
)
