"""A new leader confirms its leadership for a read, but appends no no-op entry to learn the commit index.

RedisRaft's library appended no no-op entry after an election, so a wrong commit index caused stale reads.

Reported in: https://github.com/RedisLabs/redisraft/pull/22
"""

from labsupport.lessons.l17_raft_project.contract import as_client_request, result_response
from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def begin_term(self):
        self.reads = []
        self.broadcast()

    def on_client_request(self, message, sender, ctx):
        if self.role == "leader" and self.peers() and as_client_request(message).read_only:
            self.reads.append((message, {ctx.me}))
            self.broadcast()
        else:
            super().on_client_request(message, sender, ctx)

    def record_response(self, response, follower):
        super().record_response(response, follower)
        for request, confirmations in list(self.reads):
            confirmations.add(follower)
            if self.is_majority(confirmations):
                self.reads = [read for read in self.reads if read[0] is not request]
                result = self.machine.apply(as_client_request(request).command)
                self.ctx.reply(request, result_response(request, result))
