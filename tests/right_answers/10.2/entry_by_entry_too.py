"""Writes one entry at a time where it differs; the leader walks back from its log's end to what a majority has."""

from labsupport.lessons.l10_raft.raft import WithoutReplication


class Replication(WithoutReplication):
    def may_lead(self, message):
        mine = self.log.term_at(len(self.log))
        if message.last_term != mine:
            return message.last_term > mine
        return message.length >= len(self.log)

    def take(self, message, ctx):
        place = message.prev
        if place > len(self.log) or self.log.term_at(place) != message.prev_term:
            return None
        for entry in message.entries:
            if self.log.term_at(place + 1) != entry.term:
                self.change_log(place, [entry], ctx)
            place += 1
        if min(place, message.commit) > self.commit:
            self.commit = min(place, message.commit)
        return place

    def count_copies(self, ctx):
        place = len(self.log)
        while place > self.commit and self.log.term_at(place) == self.term:
            holders = [name for name in ctx.peers if self.match[name] >= place]
            if len(holders) + 1 > (len(ctx.peers) + 1) // 2:
                self.commit = place
                return
            place -= 1
