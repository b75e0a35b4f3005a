"""Stores the response just after it has released the lock."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/02.3/one_lock_and_a_dict.py",
    (
        """\
                self.last[request.client] = (request.number, reply)
            return reply
""",
        """\
        self.last[request.client] = (request.number, reply)
        return reply
""",
    ),
)
