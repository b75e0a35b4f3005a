"""If it has the first entry of a message, it takes the whole message for an old one. Breaks "how many entries … are
now surely the leader's": after a lost answer the leader sends one old and one new entry, and the new one is
confirmed but not kept."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, message):
        mine = self.log.term_at(len(self.log)), len(self.log)
        return (message.last_log_term, message.last_log_index) >= mine

    def handle_append_entries(self, message, ctx):
        if self.log.term_at(message.prev_log_index) != message.prev_log_term:
            return None
        if message.entries and self.log.term_at(message.prev_log_index + 1) != message.entries[0].term:
            self.replace_entries_after(message.prev_log_index, message.entries, ctx)
        match = message.prev_log_index + len(message.entries)
        self.commit_index = max(self.commit_index, min(message.leader_commit, match))
        return match

    def advance_commit_index(self, ctx):
        have = sorted([len(self.log), *self.match_index.values()], reverse=True)
        count = have[len(have) // 2]
        if count > self.commit_index and self.log.term_at(count) == self.current_term:
            self.commit_index = count
