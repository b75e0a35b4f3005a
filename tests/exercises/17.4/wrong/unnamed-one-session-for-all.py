"""All clients share one sequence number."""

from labsupport.lessons.l17_raft_project.contract import as_client_request
from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def on_client_request(self, message, sender, ctx):
        if as_client_request(message).client_id is not None:
            message.client_id = "everyone"
        super().on_client_request(message, sender, ctx)
