"""Stops counting at the first entry of an earlier term: behind such an entry nothing is ever committed."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def may_lead(self, message):
        return (message.last_term, message.length) >= (self.log.term_at(len(self.log)), len(self.log))

    def take(self, message, ctx):
        if self.log.term_at(message.prev) != message.prev_term:
            return None
        for index, entry in enumerate(message.entries):
            if self.log.term_at(message.prev + index + 1) != entry.term:
                self.change_log(message.prev + index, message.entries[index:], ctx)
                break
        sure = message.prev + len(message.entries)
        self.commit = max(self.commit, min(message.commit, sure))
        return sure

    def count_copies(self, ctx):
        for count in range(self.commit + 1, len(self.log) + 1):
            copies = 1 + sum(self.match[name] >= count for name in ctx.peers)
            if 2 * copies > len(ctx.peers) + 1 and self.log.term_at(count) == self.term:
                self.commit = count
            else:
                break
