"""Puts the entries where the leader has them."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/base/1.py",
    (
        """\
        if self.log.term_at(message.prev_log_index) != message.prev_log_term:
            return None
""",
        "",
    ),
)
