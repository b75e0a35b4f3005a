"""Requirement 2. A server that voted in term 20 sees term 21, saves the empty vote and crashes before saving the
term. It votes again in term 20.
"""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    (
        "self.ctx.save(term=self.term, voted_for=self.voted_for)",
        "self.ctx.save(voted_for=self.voted_for)\n        self.ctx.save(term=self.term)",
    ),
)
