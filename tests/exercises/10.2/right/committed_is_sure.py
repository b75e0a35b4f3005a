"""After a late message it also reports what it knows to be committed, for the leader surely has that too."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, message):
        return (message.last_log_term, message.last_log_index) >= (self.log.term_at(len(self.log)), len(self.log))

    def handle_append_entries(self, message, ctx):
        if self.log.term_at(message.prev_log_index) != message.prev_log_term:
            return None
        end = message.prev_log_index + len(message.entries)
        mine = [self.log.term_at(number) for number in range(message.prev_log_index + 1, end + 1)]
        if mine != [entry.term for entry in message.entries]:
            self.replace_entries_after(message.prev_log_index, list(message.entries), ctx)
        self.commit_index = max(self.commit_index, min(message.leader_commit, end))
        return max(end, self.commit_index)

    def advance_commit_index(self, ctx):
        lengths = sorted([len(self.log), *(self.match_index[name] for name in ctx.peers)])
        held = lengths[(len(lengths) - 1) // 2]
        if self.log.term_at(held) == self.current_term:
            self.commit_index = max(self.commit_index, held)
