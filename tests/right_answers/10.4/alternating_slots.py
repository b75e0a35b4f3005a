"""Writes the store to the unused of two slots, then switches slot and log over in one save."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def compact(self, ctx):
        self.switch_slot(self.state, self.applied, self.log.term_at(self.applied), self.log[self.applied :], ctx)

    def restore(self, ctx):
        slot, count, term = ctx.load("snapshot", ["slot_a", 0, 0])
        self.state = dict(ctx.load(slot, {}))
        self.log = Log(list(self.log), count, term)
        self.applied = self.commit = count

    def install(self, message, ctx):
        if message.count > self.applied:
            fits = self.log.term_at(message.count) == message.last_term
            rest = self.log[message.count :] if fits else []
            self.switch_slot(message.state, message.count, message.last_term, rest, ctx)
            self.state = dict(message.state)
            self.applied = self.commit = message.count

    def switch_slot(self, state, count, term, rest, ctx):
        used = ctx.load("snapshot", ["slot_a", 0, 0])[0]
        free = "slot_b" if used == "slot_a" else "slot_a"
        ctx.save(**{free: dict(state)})
        ctx.save(snapshot=[free, count, term], log=list(rest))
        self.log = Log(list(rest), count, term)
