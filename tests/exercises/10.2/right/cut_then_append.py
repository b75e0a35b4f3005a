"""As in the paper: deletes a conflicting tail, then appends what is new; tries the followers' counts for commit."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, message):
        length = len(self.log)
        last = self.log.term_at(length)
        return message.last_log_term > last or (message.last_log_term == last and message.last_log_index >= length)

    def handle_append_entries(self, message, ctx):
        if self.log.term_at(message.prev_log_index) != message.prev_log_term:
            return None
        for number, entry in enumerate(message.entries, message.prev_log_index + 1):
            if self.log.term_at(number) not in (None, entry.term):
                self.replace_entries_after(number - 1, [], ctx)
                break
        new = message.entries[len(self.log) - message.prev_log_index :]
        if new:
            self.replace_entries_after(len(self.log), new, ctx)
        end = message.prev_log_index + len(message.entries)
        self.commit_index = max(self.commit_index, min(message.leader_commit, end))
        return end

    def advance_commit_index(self, ctx):
        counts = [self.match_index[name] for name in ctx.peers]
        safe = [
            count
            for count in counts
            if self.log.term_at(count) == self.current_term
            and 2 * sum(other >= count for other in counts) >= len(counts)
        ]
        self.commit_index = max([self.commit_index, *safe])
