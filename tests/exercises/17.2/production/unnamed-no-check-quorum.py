"""Leader stickiness without CheckQuorum."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
)
