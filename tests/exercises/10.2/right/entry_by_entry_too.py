"""Writes one entry at a time where it differs; the leader walks back from its log's end to what a majority has."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def is_up_to_date(self, message):
        mine = self.log.term_at(len(self.log))
        if message.last_log_term != mine:
            return message.last_log_term > mine
        return message.last_log_index >= len(self.log)

    def handle_append_entries(self, message, ctx):
        place = message.prev_log_index
        if place > len(self.log) or self.log.term_at(place) != message.prev_log_term:
            return None
        for entry in message.entries:
            if self.log.term_at(place + 1) != entry.term:
                self.replace_entries_after(place, [entry], ctx)
            place += 1
        if min(place, message.leader_commit) > self.commit_index:
            self.commit_index = min(place, message.leader_commit)
        return place

    def advance_commit_index(self, ctx):
        place = len(self.log)
        while place > self.commit_index and self.log.term_at(place) == self.current_term:
            holders = [name for name in ctx.peers if self.match_index[name] >= place]
            if len(holders) + 1 > (len(ctx.peers) + 1) // 2:
                self.commit_index = place
                return
            place -= 1
