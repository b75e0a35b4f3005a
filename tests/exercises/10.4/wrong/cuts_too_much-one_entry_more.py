"""Cuts off one entry more than the snapshot has."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def take_snapshot(self, ctx):
        last_term = self.log.term_at(self.last_applied)
        self.log = Log(self.log[self.last_applied + 1 :], self.last_applied, last_term)
        self.write_down(last_term, ctx)

    def load_snapshot(self, ctx):
        count, last_term, state = ctx.load("snapshot", [0, 0, {}])
        self.log = Log(list(self.log), count, last_term)
        self.state = dict(state)
        self.last_applied = self.commit_index = count

    def handle_install_snapshot(self, message, ctx):
        if message.last_included_index <= self.last_applied:
            return  # it is late
        same = self.log.term_at(message.last_included_index) == message.last_included_term
        rest = self.log[message.last_included_index :] if same else []
        self.log = Log(rest, message.last_included_index, message.last_included_term)
        self.state = dict(message.state)
        self.last_applied = message.last_included_index
        self.write_down(message.last_included_term, ctx)
        self.commit_index = message.last_included_index

    def write_down(self, last_term, ctx):
        snapshot = [self.last_applied, last_term, dict(self.state)]
        ctx.save(snapshot=snapshot, log=list(self.log))
