"""The code that several wrong answers to 10.2 share. Each adds its own mistake with `edited_answer`."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def may_lead(self, message):
        return (message.last_term, message.length) >= (self.log.term_at(len(self.log)), len(self.log))

    def take(self, message, ctx):
        if self.log.term_at(message.prev) != message.prev_term:
            return None
        for count, entry in enumerate(message.entries, message.prev):
            if self.log.term_at(count + 1) != entry.term:
                self.change_log(count, message.entries[count - message.prev :], ctx)
                break
        match = message.prev + len(message.entries)
        self.commit = max(self.commit, min(message.commit, match))
        return match

    def count_copies(self, ctx):
        lengths = sorted([len(self.log), *self.match.values()])
        on_most = lengths[(len(lengths) - 1) // 2]
        if self.log.term_at(on_most) == self.term:
            self.commit = max(self.commit, on_most)
