"""Stores the response just after it has released the lock."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/one_lock_and_a_dict.py",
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
