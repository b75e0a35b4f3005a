"""Requirement 2. A cas returns False, the value changes, and the retry is applied and returns True."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    (
        "            self.sessions[client_id] = session",
        '            if session["result"] is not False:\n                self.sessions[client_id] = session',
    ),
)
