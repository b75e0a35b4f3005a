"""A waiting request is identified by its index alone."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def take_request(self, term, index):
        position = next((position for position in self.waiting if position[1] == index), None)
        return self.waiting.pop(position, None)

    def begin_term(self):
        self.broadcast()
