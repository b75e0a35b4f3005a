"""Break requirement 4: a returning backup keeps its old sessions, is promoted and receives a
retry.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/20.2/1.py",
    (
        "self.sessions = message.sessions",
        "self.sessions = message.sessions | self.sessions",
    ),
)
