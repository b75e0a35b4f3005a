"""Skips the entries that it has already; commits the most that all members of some majority have."""

from itertools import combinations

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, message):
        return (message.last_log_term, message.last_log_index) >= (self.log.term_at(len(self.log)), len(self.log))

    def handle_append_entries(self, message, ctx):
        if self.log.term_at(message.prev_log_index) != message.prev_log_term:
            return None
        kept, rest = message.prev_log_index, list(message.entries)
        while rest and self.log.term_at(kept + 1) == rest[0].term:
            kept, rest = kept + 1, rest[1:]
        if rest:
            self.replace_entries_after(kept, rest, ctx)
        self.commit_index = max(self.commit_index, min(message.leader_commit, kept + len(rest)))
        return kept + len(rest)

    def advance_commit_index(self, ctx):
        for group in combinations(ctx.peers, (len(ctx.peers) + 1) // 2):
            shared = min([len(self.log)] + [self.match_index[name] for name in group])
            if shared > self.commit_index and self.log.term_at(shared) == self.current_term:
                self.commit_index = shared
