"""Skips the entries that it has already; commits the most that all members of some majority have."""

from itertools import combinations

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def may_lead(self, message):
        return (message.last_term, message.length) >= (self.log.term_at(len(self.log)), len(self.log))

    def take(self, message, ctx):
        if self.log.term_at(message.prev) != message.prev_term:
            return None
        kept, rest = message.prev, list(message.entries)
        while rest and self.log.term_at(kept + 1) == rest[0].term:
            kept, rest = kept + 1, rest[1:]
        if rest:
            self.change_log(kept, rest, ctx)
        self.commit = max(self.commit, min(message.commit, kept + len(rest)))
        return kept + len(rest)

    def count_copies(self, ctx):
        for group in combinations(ctx.peers, (len(ctx.peers) + 1) // 2):
            shared = min([len(self.log)] + [self.match[name] for name in group])
            if shared > self.commit and self.log.term_at(shared) == self.term:
                self.commit = shared
