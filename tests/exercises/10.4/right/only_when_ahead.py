"""Keeps the snapshot as a dictionary with names, and compares with what is committed."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def take_snapshot(self, ctx):
        self.log = Log(self.log[self.last_applied :], self.last_applied, self.log.term_at(self.last_applied))
        self.write_down(ctx)

    def load_snapshot(self, ctx):
        kept = ctx.load("kept", {"count": 0, "term": 0, "store": {}})
        self.log = Log(list(self.log), kept["count"], kept["term"])
        self.state = dict(kept["store"])
        self.last_applied = self.commit_index = kept["count"]

    def handle_install_snapshot(self, message, ctx):
        if message.last_included_index <= self.commit_index:
            return
        rest = []
        if (
            len(self.log) > message.last_included_index
            and self.log.term_at(message.last_included_index) == message.last_included_term
        ):
            rest = self.log[message.last_included_index :]
        self.log = Log(rest, message.last_included_index, message.last_included_term)
        self.state = dict(message.state)
        self.last_applied = self.commit_index = message.last_included_index
        self.write_down(ctx)

    def write_down(self, ctx):
        kept = {"count": self.log.last_included_index, "term": self.log.last_included_term, "store": self.state}
        ctx.save(kept=kept, log=list(self.log))
