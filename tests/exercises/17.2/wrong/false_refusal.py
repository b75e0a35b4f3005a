"""A leader that steps down refuses the requests that are waiting for their entries."""

from labsupport.lessons.l17_raft_project.contract import not_leader_response
from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def observe_term(self, term):
        if term > self.term:
            for request in self.waiting.values():
                self.ctx.reply(request, not_leader_response(request, None))
            self.waiting = {}
        super().observe_term(term)
