"""Commits only up to `prev`, as if the new entries could not be committed yet. Breaks "every entry is committed as
soon as that is safe": a follower that catches up gets committed entries and does not carry them out."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, message):
        my_length = len(self.log)
        my_last_term = self.log.term_at(my_length)
        if message.last_log_term != my_last_term:
            return message.last_log_term > my_last_term
        return message.last_log_index >= my_length

    def handle_append_entries(self, message, ctx):
        if message.prev_log_index > len(self.log):
            return None
        if self.log.term_at(message.prev_log_index) != message.prev_log_term:
            return None

        count = message.prev_log_index
        rest = list(message.entries)
        while rest and self.log.term_at(count + 1) == rest[0].term:
            count += 1
            rest.pop(0)
        if rest:
            self.replace_entries_after(count, rest, ctx)

        surely = message.prev_log_index + len(message.entries)
        known = min(message.prev_log_index, message.leader_commit)
        if known > self.commit_index:
            self.commit_index = known
        return surely

    def advance_commit_index(self, ctx):
        nodes = len(ctx.peers) + 1
        for count in range(len(self.log), self.commit_index, -1):
            if self.log.term_at(count) != self.current_term:
                return
            copies = 1
            for peer in ctx.peers:
                if self.match_index[peer] >= count:
                    copies += 1
            if copies > nodes / 2:
                self.commit_index = count
                return
