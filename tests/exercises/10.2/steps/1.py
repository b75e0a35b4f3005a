from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def handle_append_entries(self, request, ctx):
        """Process an AppendEntries from the current leader.

        `request` has the fields `prev_log_index`, `prev_log_term`, `entries` and
        `leader_commit`. Return the highest matching index, or None to reject the request.
        """
        # Stage 2: The log may differ from the leader's, and the request may be an old one.
        self.replace_entries_after(request.prev_log_index, request.entries, ctx)
        match_index = request.prev_log_index + len(request.entries)
        self.commit_index = min(request.leader_commit, match_index)
        return match_index

    def is_up_to_date(self, request):
        """Return whether the candidate's log is at least as up to date as this server's.

        `request` is a RequestVote with the fields `last_log_term` and `last_log_index`.
        """
        last_log_term = self.log.term_at(self.log.last_index)
        raise NotImplementedError("Stage 3: decide whether the candidate's log is up to date")

    def advance_commit_index(self, ctx):
        """Raise the leader's commit index. Called after each successful response."""
        # The list has one item per server. With [7, 5, 2], two servers store entry 5.
        indexes = [self.log.last_index, *self.match_index.values()]
        indexes.sort(reverse=True)
        raise NotImplementedError("Stage 4: raise commit_index as far as is safe")
