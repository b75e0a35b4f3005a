"""Publishing is writing to a socket: nobody has said that anything arrived."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.2/right/one_by_one.py",
    ("                channel.confirm_delivery()\n", ""),
)
