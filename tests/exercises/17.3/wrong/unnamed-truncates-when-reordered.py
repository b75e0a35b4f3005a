"""A follower drops matching entries if requests arrive out of order, which happens only in the random cases."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def store(self, previous, entries):
        if entries:
            self.truncate_from(previous + 1)
            self.log.extend(entries)
            self.save_log()
