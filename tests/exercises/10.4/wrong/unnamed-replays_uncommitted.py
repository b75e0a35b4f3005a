"""Carries out all entries on the disk when it starts. Breaks "has the same store as the others": the last ones may
never have been committed, and the next leader replaces them."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def take_snapshot(self, ctx):
        done = self.last_applied
        self.log = Log(self.log[done:], last_included_index=done, last_included_term=self.log.term_at(done))
        ctx.save(log=list(self.log), snapshot=dict(done=done, last_term=self.log.term_at(done), state=self.state))

    def load_snapshot(self, ctx):
        snapshot = ctx.load("snapshot", dict(done=0, last_term=0, state={}))
        self.state = snapshot["state"]
        self.last_applied = self.commit_index = snapshot["done"]
        self.log = Log(self.log, self.last_applied, snapshot["last_term"])
        for entry in self.log:
            self.apply_command(entry.command)
        self.last_applied = self.commit_index = len(self.log)

    def handle_install_snapshot(self, message, ctx):
        if message.last_included_index <= self.last_applied:
            return
        if self.log.term_at(message.last_included_index) != message.last_included_term:
            self.log = Log([], message.last_included_index, message.last_included_term)
        self.state = message.state
        self.last_applied = self.commit_index = message.last_included_index
        self.take_snapshot(ctx)
