"""The acknowledgement of a snapshot counts for the leader's newest snapshot."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/17/right/rpc_on_heartbeats.py",
    (
        "max(self.match.get(peer, 0), reach)",
        "max(self.match.get(peer, 0), self.offset if isinstance(request, InstallSnapshot) else reach)",
    ),
)
