"""Asks whether the leader has written anything in its term, and not whether that has reached a
majority. Breaks 'no two nodes carry out different entries' in the situation of figure 8: an old
entry counts as committed and is lost."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, message):
        mine = self.log.term_at(len(self.log)), len(self.log)
        return (message.last_log_term, message.last_log_index) >= mine

    def handle_append_entries(self, message, ctx):
        if self.log.term_at(message.prev_log_index) != message.prev_log_term:
            return None
        sure = message.prev_log_index + len(message.entries)
        for place, entry in enumerate(message.entries, message.prev_log_index + 1):
            if self.log.term_at(place) != entry.term:
                self.replace_entries_after(place - 1, message.entries[place - 1 - message.prev_log_index :], ctx)
                break
        self.commit_index = max(self.commit_index, min(message.leader_commit, sure))
        return sure

    def advance_commit_index(self, ctx):
        copies = sorted([len(self.log), *self.match_index.values()], reverse=True)
        safe = copies[len(copies) // 2]
        if safe > self.commit_index and self.log.term_at(len(self.log)) == self.current_term:
            self.commit_index = safe
