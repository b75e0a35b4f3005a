"""Keeps all entries behind the snapshot."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def take_snapshot(self, ctx):
        self.keep(self.last_applied, self.log.term_at(self.last_applied), self.log[self.last_applied :], ctx)

    def load_snapshot(self, ctx):
        count, last_term, self.state = ctx.load("snapshot", (0, 0, {}))
        self.log = Log(self.log, count, last_term)
        self.commit_index = self.last_applied = count

    def handle_install_snapshot(self, message, ctx):
        if message.last_included_index > self.last_applied:
            self.state = message.state
            self.commit_index = self.last_applied = message.last_included_index
            self.keep(
                message.last_included_index, message.last_included_term, self.log[message.last_included_index :], ctx
            )

    def keep(self, count, last_term, entries, ctx):
        self.log = Log(entries, count, last_term)
        ctx.save(snapshot=[count, last_term, self.state], log=entries)
