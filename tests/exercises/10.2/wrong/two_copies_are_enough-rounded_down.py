"""Takes half of the nodes, rounded down, for a majority. Breaks "when a majority has it": of five nodes two are
enough, and the other three may elect a leader without the entry."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, message):
        mine = self.log.term_at(len(self.log))
        if message.last_log_term > mine:
            return True
        if message.last_log_term < mine:
            return False
        return message.last_log_index >= len(self.log)

    def handle_append_entries(self, message, ctx):
        if self.log.term_at(message.prev_log_index) != message.prev_log_term:
            return None
        numbered = list(enumerate(message.entries, message.prev_log_index + 1))
        for number, entry in numbered:
            if number <= len(self.log) and self.log.term_at(number) != entry.term:
                self.replace_entries_after(number - 1, [], ctx)
        missing = [entry for number, entry in numbered if number > len(self.log)]
        if missing:
            self.replace_entries_after(len(self.log), missing, ctx)
        match = message.prev_log_index + len(message.entries)
        if message.leader_commit > self.commit_index:
            self.commit_index = max(self.commit_index, min(message.leader_commit, match))
        return match

    def advance_commit_index(self, ctx):
        majority = (len(ctx.peers) + 1) // 2
        best = self.commit_index
        for count in range(self.commit_index + 1, len(self.log) + 1):
            holders = {ctx.me} | {peer for peer in ctx.peers if self.match_index[peer] >= count}
            if len(holders) >= majority and self.log.term_at(count) == self.current_term:
                best = count
        self.commit_index = best
