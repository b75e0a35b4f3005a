"""Saves the leader's snapshot but not the log that has changed with it, so after a crash the old
entries stand behind the new snapshot. Breaks 'a node that starts again has the same store as the
others'."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def take_snapshot(self, ctx):
        last_term = self.log.term_at(self.last_applied)
        self.log = Log(self.log[self.last_applied :], self.last_applied, last_term)
        ctx.save(log=list(self.log), snapshot=[dict(self.state), self.last_applied, last_term])

    def load_snapshot(self, ctx):
        state, count, last_term = ctx.load("snapshot", [{}, 0, 0])
        self.log = Log(list(self.log), count, last_term)
        self.state = dict(state)
        self.last_applied = self.commit_index = count

    def handle_install_snapshot(self, message, ctx):
        if message.last_included_index <= self.last_applied:
            return
        fits = self.log.term_at(message.last_included_index) == message.last_included_term
        rest = self.log[message.last_included_index :] if fits else []
        self.log = Log(rest, message.last_included_index, message.last_included_term)
        self.state = dict(message.state)
        self.last_applied = self.commit_index = message.last_included_index
        ctx.save(snapshot=[dict(self.state), self.last_applied, message.last_included_term])
