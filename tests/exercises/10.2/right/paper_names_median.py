"""Replace the log at the first conflict and commit the median match index (model-written)."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, request):
        last = self.log.last_index
        return (request.last_log_term, request.last_log_index) >= (self.log.term_at(last), last)

    def handle_append_entries(self, request, ctx):
        if self.log.term_at(request.prev_log_index) != request.prev_log_term:
            return None
        for offset, entry in enumerate(request.entries):
            index = request.prev_log_index + offset + 1
            if self.log.term_at(index) != entry.term:
                self.replace_entries_after(index - 1, request.entries[offset:], ctx)
                break
        matched = request.prev_log_index + len(request.entries)
        self.commit_index = max(self.commit_index, min(request.leader_commit, matched))
        return matched

    def advance_commit_index(self, ctx):
        stored = sorted([self.log.last_index, *self.match_index.values()], reverse=True)
        index = stored[len(stored) // 2]
        if index > self.commit_index and self.log.term_at(index) == self.current_term:
            self.commit_index = index
