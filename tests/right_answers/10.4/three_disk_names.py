"""Keeps store, count and term under three names, saved together with the log; install ends by calling compact."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def compact(self, ctx):
        term = self.log.term_at(self.applied)
        rest = list(self.log[self.applied :])
        ctx.save(snap_state=dict(self.state), snap_count=self.applied, snap_term=term, log=rest)
        self.log = Log(list(rest), self.applied, term)

    def restore(self, ctx):
        self.state = dict(ctx.load("snap_state", {}))
        self.applied = self.commit = ctx.load("snap_count", 0)
        self.log = Log(list(self.log), self.applied, ctx.load("snap_term", 0))

    def install(self, message, ctx):
        if message.count <= self.applied:
            return
        if self.log.term_at(message.count) != message.last_term:
            self.log = Log([], message.count, message.last_term)
        self.state = dict(message.state)
        self.applied = self.commit = message.count
        self.compact(ctx)
