"""Break requirement 5: a post is dropped when 32 others wait for a delayed one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/right/queue_keyed_by_number.py",
    (
        """\
            pass
""",
        """\
            pass
        waiting = [key for key in self.held if key[1] > self.delivered[key[0]]]
        if len(waiting) > 32:
            del self.held[waiting[-1]]
""",
    ),
)
