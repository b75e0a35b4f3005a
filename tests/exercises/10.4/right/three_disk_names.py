"""Keeps store, count and term under three names, saved together with the log; install ends by calling compact."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def take_snapshot(self, ctx):
        term = self.log.term_at(self.last_applied)
        rest = list(self.log[self.last_applied :])
        ctx.save(snap_state=dict(self.state), snap_count=self.last_applied, snap_term=term, log=rest)
        self.log = Log(list(rest), self.last_applied, term)

    def load_snapshot(self, ctx):
        self.state = dict(ctx.load("snap_state", {}))
        self.last_applied = self.commit_index = ctx.load("snap_count", 0)
        self.log = Log(list(self.log), self.last_applied, ctx.load("snap_term", 0))

    def handle_install_snapshot(self, message, ctx):
        if message.last_included_index <= self.last_applied:
            return
        if self.log.term_at(message.last_included_index) != message.last_included_term:
            self.log = Log([], message.last_included_index, message.last_included_term)
        self.state = dict(message.state)
        self.last_applied = self.commit_index = message.last_included_index
        self.take_snapshot(ctx)
