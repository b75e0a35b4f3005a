"""The leader repeats a rejected request forever."""

from tests.lessons.edited_solution import edited

RaftNode = edited("x-17", "RaftNode", ("elif not response.success:", "elif False:"))
