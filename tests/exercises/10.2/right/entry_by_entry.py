"""Looks at each entry by itself, and tries each number when it counts copies."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, message):
        mine = self.log[-1].term if self.log else 0
        if message.last_log_term == mine:
            return message.last_log_index >= len(self.log)
        return message.last_log_term > mine

    def handle_append_entries(self, message, ctx):
        if message.prev_log_index > len(self.log):
            return None
        if message.prev_log_index > 0 and self.log.term_at(message.prev_log_index) != message.prev_log_term:
            return None
        same = message.prev_log_index
        for entry in message.entries:
            if same < len(self.log) and self.log[same].term != entry.term:
                self.replace_entries_after(same, [], ctx)
            if same == len(self.log):
                self.replace_entries_after(same, [entry], ctx)
            same += 1
        if message.leader_commit > self.commit_index:
            self.commit_index = max(self.commit_index, min(message.leader_commit, same))
        return same

    def advance_commit_index(self, ctx):
        for count in range(self.commit_index + 1, len(self.log) + 1):
            have = 1 + len([name for name in ctx.peers if self.match_index[name] >= count])
            if have > (len(ctx.peers) + 1) / 2 and self.log[count - 1].term == self.current_term:
                self.commit_index = count
