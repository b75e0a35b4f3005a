"""Break requirement 4: a returning backup keeps its old sessions, is promoted and receives a
retry.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/base/1.py",
    (
        "self.sessions = message.sessions",
        "self.sessions = message.sessions | self.sessions",
    ),
)
