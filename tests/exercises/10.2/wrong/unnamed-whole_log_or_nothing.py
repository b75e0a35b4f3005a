"""Looks only whether a majority has the leader's whole log. Breaks "every entry is committed as soon as that is
safe": while new writes keep coming, the followers are always one behind, and those before wait with it."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, message):
        length = len(self.log)
        return (message.last_log_term, message.last_log_index) >= (self.log.term_at(length), length)

    def handle_append_entries(self, message, ctx):
        if (
            message.prev_log_index > self.commit_index
            and self.log.term_at(message.prev_log_index) != message.prev_log_term
        ):
            return None
        for number, entry in enumerate(message.entries, message.prev_log_index + 1):
            if number > self.commit_index and self.log.term_at(number) != entry.term:
                self.replace_entries_after(number - 1, message.entries[number - 1 - message.prev_log_index :], ctx)
                break
        same = message.prev_log_index + len(message.entries)
        self.commit_index = max(self.commit_index, min(message.leader_commit, same))
        return same

    def advance_commit_index(self, ctx):
        count = len(self.log)
        copies = 1 + sum(self.match_index[name] >= count for name in ctx.peers)
        if 2 * copies > len(ctx.peers) + 1 and self.log.term_at(count) == self.current_term:
            self.commit_index = max(self.commit_index, count)
