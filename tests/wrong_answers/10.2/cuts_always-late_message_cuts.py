"""Replaces the tail whenever entries come: a late message cuts off entries that the leader has counted."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def may_lead(self, message):
        return (message.last_term, message.length) >= (self.log.term_at(len(self.log)), len(self.log))

    def take(self, message, ctx):
        if self.log.term_at(message.prev) != message.prev_term:
            return None
        if message.entries:
            self.change_log(message.prev, message.entries, ctx)
        sure = message.prev + len(message.entries)
        self.commit = max(self.commit, min(message.commit, sure))
        return sure

    def count_copies(self, ctx):
        for count in range(self.commit + 1, len(self.log) + 1):
            copies = 1 + sum(self.match[name] >= count for name in ctx.peers)
            if 2 * copies > len(ctx.peers) + 1 and self.log.term_at(count) == self.term:
                self.commit = count
