"""A server with pre-vote keeps the entries after an installed snapshot without comparing the term."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/17/right/pre_vote_read_index.py",
    ('if self.term(base["index"]) != base["term"]:', 'if self.last < base["index"]:'),
)
