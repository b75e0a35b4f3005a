"""Break requirement 3: the old tail misses the join, serves the pull and keeps committing
appends.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/polls_predecessor.py",
    ("if self.ready and message.number == self.chain.number:", "if self.ready:"),
)
