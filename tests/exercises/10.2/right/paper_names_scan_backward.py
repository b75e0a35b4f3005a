"""Append entry by entry and scan backward for the commit index (model-written)."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, request):
        last_term = self.log.term_at(self.log.last_index)
        if request.last_log_term != last_term:
            return request.last_log_term > last_term
        return request.last_log_index >= self.log.last_index

    def handle_append_entries(self, request, ctx):
        index = request.prev_log_index
        if index > self.log.last_index or self.log.term_at(index) != request.prev_log_term:
            return None
        for entry in request.entries:
            if self.log.term_at(index + 1) != entry.term:
                self.replace_entries_after(index, [entry], ctx)
            index += 1
        while self.commit_index < request.leader_commit and self.commit_index < index:
            self.commit_index += 1
        return index

    def advance_commit_index(self, ctx):
        for index in range(self.log.last_index, self.commit_index, -1):
            copies = 1 + sum(matched >= index for matched in self.match_index.values())
            if copies > (len(ctx.peers) + 1) / 2 and self.log.term_at(index) == self.current_term:
                self.commit_index = index
                return
