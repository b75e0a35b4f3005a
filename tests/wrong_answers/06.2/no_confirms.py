"""Publishing is writing to a socket: nobody has said that anything arrived."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/06.2/one_by_one.py",
    ("                channel.confirm_delivery()\n", ""),
)
