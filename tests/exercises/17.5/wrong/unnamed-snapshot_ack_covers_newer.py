"""The acknowledgement of a snapshot counts for the leader's newest snapshot."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/17/right/rpc_on_heartbeats.py",
    (
        "            self.match[peer] = max(self.match.get(peer, 0), reach)\n",
        "            reach = self.offset if isinstance(request, InstallSnapshot) else reach\n            self.match[peer] = max(self.match.get(peer, 0), reach)\n",
    ),
)
