"""A leader takes any response as a confirmation for a read, even one that was sent before the read began."""

from labsupport.lessons.l17_raft_project.contract import as_client_request, result_response
from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def begin_term(self):
        self.reads = []
        super().begin_term()

    def on_client_request(self, message, sender, ctx):
        is_ready = self.role == "leader" and self.peers() and self.has_committed_in_term()
        if is_ready and as_client_request(message).read_only:
            self.reads.append((message, {ctx.me}))
            self.broadcast()
        else:
            super().on_client_request(message, sender, ctx)

    def record_response(self, response, follower):
        super().record_response(response, follower)
        for request, confirmations in self.reads:
            confirmations.add(follower)
            if self.is_majority(confirmations):
                result = self.machine.apply(as_client_request(request).command)
                self.ctx.reply(request, result_response(request, result))
        self.reads = [read for read in self.reads if not self.is_majority(read[1])]
