"""Replaces the tail whenever entries come: a late message cuts off entries that the leader has counted."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, message):
        return (message.last_log_term, message.last_log_index) >= (self.log.term_at(len(self.log)), len(self.log))

    def handle_append_entries(self, message, ctx):
        if self.log.term_at(message.prev_log_index) != message.prev_log_term:
            return None
        if message.entries:
            self.replace_entries_after(message.prev_log_index, message.entries, ctx)
        sure = message.prev_log_index + len(message.entries)
        self.commit_index = max(self.commit_index, min(message.leader_commit, sure))
        return sure

    def advance_commit_index(self, ctx):
        for count in range(self.commit_index + 1, len(self.log) + 1):
            copies = 1 + sum(self.match_index[name] >= count for name in ctx.peers)
            if 2 * copies > len(ctx.peers) + 1 and self.log.term_at(count) == self.current_term:
                self.commit_index = count
