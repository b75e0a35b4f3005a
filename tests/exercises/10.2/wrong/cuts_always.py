"""Makes its log end where the leader's message ends."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, message):
        return (message.last_log_term, message.last_log_index) >= (self.log.term_at(len(self.log)), len(self.log))

    def handle_append_entries(self, message, ctx):
        if self.log.term_at(message.prev_log_index) != message.prev_log_term:
            return None
        if message.entries:
            self.replace_entries_after(message.prev_log_index, message.entries, ctx)
        match = message.prev_log_index + len(message.entries)
        self.commit_index = max(self.commit_index, min(message.leader_commit, match))
        return match

    def advance_commit_index(self, ctx):
        lengths = sorted([len(self.log), *self.match_index.values()])
        on_most = lengths[(len(lengths) - 1) // 2]
        if self.log.term_at(on_most) == self.current_term:
            self.commit_index = max(self.commit_index, on_most)
