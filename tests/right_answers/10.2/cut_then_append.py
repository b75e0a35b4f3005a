"""As in the paper: deletes a conflicting tail, then appends what is new; tries the followers' counts for commit."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def may_lead(self, message):
        length = len(self.log)
        last = self.log.term_at(length)
        return message.last_term > last or (message.last_term == last and message.length >= length)

    def take(self, message, ctx):
        if self.log.term_at(message.prev) != message.prev_term:
            return None
        for number, entry in enumerate(message.entries, message.prev + 1):
            if self.log.term_at(number) not in (None, entry.term):
                self.change_log(number - 1, [], ctx)
                break
        new = message.entries[len(self.log) - message.prev :]
        if new:
            self.change_log(len(self.log), new, ctx)
        end = message.prev + len(message.entries)
        self.commit = max(self.commit, min(message.commit, end))
        return end

    def count_copies(self, ctx):
        counts = [self.match[name] for name in ctx.peers]
        safe = [
            count
            for count in counts
            if self.log.term_at(count) == self.term and 2 * sum(other >= count for other in counts) >= len(counts)
        ]
        self.commit = max([self.commit, *safe])
