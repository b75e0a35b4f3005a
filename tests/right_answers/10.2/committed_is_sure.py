"""After a late message it also reports what it knows to be committed, for the leader surely has that too."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def may_lead(self, message):
        return (message.last_term, message.length) >= (self.log.term_at(len(self.log)), len(self.log))

    def take(self, message, ctx):
        if self.log.term_at(message.prev) != message.prev_term:
            return None
        end = message.prev + len(message.entries)
        mine = [self.log.term_at(number) for number in range(message.prev + 1, end + 1)]
        if mine != [entry.term for entry in message.entries]:
            self.change_log(message.prev, list(message.entries), ctx)
        self.commit = max(self.commit, min(message.commit, end))
        return max(end, self.commit)

    def count_copies(self, ctx):
        lengths = sorted([len(self.log), *(self.match[name] for name in ctx.peers)])
        held = lengths[(len(lengths) - 1) // 2]
        if self.log.term_at(held) == self.term:
            self.commit = max(self.commit, held)
