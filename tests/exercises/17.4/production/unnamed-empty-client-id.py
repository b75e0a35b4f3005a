"""An empty client ID counts as no session."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    ("request.client_id is not None", "request.client_id"),
)
