"""Takes a refused update for proof that this order is booked, and acknowledges, though the late write may have been
for another order. Breaks 'every order is added once, wherever a SIGKILL falls'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/04.3/right/heartbeat_task_and_cas_loop.py",
    ("            continue\n", "            return  # my predecessor has booked it\n"),
)
