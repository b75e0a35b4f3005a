"""A configuration entry holds a dictionary instead of a list."""

from tests.lessons.edited_solution import edited

RaftNode = edited("x-17", "RaftNode", ('{"members": sorted(members)}', '{"members": dict.fromkeys(sorted(members))}'))
