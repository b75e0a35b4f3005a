"""Compares only the last entry sent, since place and term settle all before it; commits the median length."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def may_lead(self, message):
        return (message.last_term, message.length) >= (self.log.term_at(len(self.log)), len(self.log))

    def take(self, message, ctx):
        if self.log.term_at(message.prev) != message.prev_term:
            return None
        end = message.prev + len(message.entries)
        if message.entries and self.log.term_at(end) != message.entries[-1].term:
            self.change_log(message.prev, message.entries, ctx)
        self.commit = max(self.commit, min(message.commit, end))
        return end

    def count_copies(self, ctx):
        lengths = sorted([len(self.log)] + [self.match[name] for name in ctx.peers], reverse=True)
        median = lengths[len(lengths) // 2]
        if median > self.commit and self.log.term_at(median) == self.term:
            self.commit = median
