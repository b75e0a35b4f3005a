"""A leader that has committed an entry of its term answers reads from its own state."""

from labsupport.lessons.l17_raft_project.contract import as_client_request, result_response
from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def on_client_request(self, message, sender, ctx):
        request = as_client_request(message)
        if self.role == "leader" and request.read_only and self.has_committed_in_term():
            ctx.reply(message, result_response(message, self.machine.apply(request.command)))
        else:
            super().on_client_request(message, sender, ctx)
