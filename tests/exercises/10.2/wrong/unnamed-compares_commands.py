"""Recognises an entry by its command instead of its term. Breaks "An entry is known by its place and its term": the
same command written by two leaders keeps its old term, and what follows is refused for ever."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, message):
        mine = self.log.term_at(len(self.log)), len(self.log)
        return (message.last_log_term, message.last_log_index) >= mine

    def handle_append_entries(self, message, ctx):
        if self.log.term_at(message.prev_log_index) != message.prev_log_term:
            return None
        for index, entry in enumerate(message.entries):
            place = message.prev_log_index + index
            if place >= len(self.log) or self.log[place].command != entry.command:
                self.replace_entries_after(place, message.entries[index:], ctx)
                break
        match = message.prev_log_index + len(message.entries)
        self.commit_index = max(self.commit_index, min(message.leader_commit, match))
        return match

    def advance_commit_index(self, ctx):
        have = sorted([len(self.log), *self.match_index.values()], reverse=True)
        count = have[len(have) // 2]
        if count > self.commit_index and self.log.term_at(count) == self.current_term:
            self.commit_index = count
