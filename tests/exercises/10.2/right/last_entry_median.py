"""Compares only the last entry sent, since place and term settle all before it; commits the median length."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, message):
        return (message.last_log_term, message.last_log_index) >= (self.log.term_at(len(self.log)), len(self.log))

    def handle_append_entries(self, message, ctx):
        if self.log.term_at(message.prev_log_index) != message.prev_log_term:
            return None
        end = message.prev_log_index + len(message.entries)
        if message.entries and self.log.term_at(end) != message.entries[-1].term:
            self.replace_entries_after(message.prev_log_index, message.entries, ctx)
        self.commit_index = max(self.commit_index, min(message.leader_commit, end))
        return end

    def advance_commit_index(self, ctx):
        lengths = sorted([len(self.log)] + [self.match_index[name] for name in ctx.peers], reverse=True)
        median = lengths[len(lengths) // 2]
        if median > self.commit_index and self.log.term_at(median) == self.current_term:
            self.commit_index = median
