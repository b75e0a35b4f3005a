"""Writes the store to the unused of two slots, then switches slot and log over in one save."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def take_snapshot(self, ctx):
        self.switch_slot(
            self.state, self.last_applied, self.log.term_at(self.last_applied), self.log[self.last_applied :], ctx
        )

    def load_snapshot(self, ctx):
        slot, count, term = ctx.load("snapshot", ["slot_a", 0, 0])
        self.state = dict(ctx.load(slot, {}))
        self.log = Log(list(self.log), count, term)
        self.last_applied = self.commit_index = count

    def handle_install_snapshot(self, message, ctx):
        if message.last_included_index > self.last_applied:
            fits = self.log.term_at(message.last_included_index) == message.last_included_term
            rest = self.log[message.last_included_index :] if fits else []
            self.switch_slot(message.state, message.last_included_index, message.last_included_term, rest, ctx)
            self.state = dict(message.state)
            self.last_applied = self.commit_index = message.last_included_index

    def switch_slot(self, state, count, term, rest, ctx):
        used = ctx.load("snapshot", ["slot_a", 0, 0])[0]
        free = "slot_b" if used == "slot_a" else "slot_a"
        ctx.save(**{free: dict(state)})
        ctx.save(snapshot=[free, count, term], log=list(rest))
        self.log = Log(list(rest), count, term)
