"""Keeps the last fifteen entries for followers that are a little behind, as etcd keeps some thousands."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    KEPT = 15

    def take_snapshot(self, ctx):
        start = max(self.log.last_included_index, self.last_applied - self.KEPT)
        self.log = Log(self.log[start:], start, self.log.term_at(start))
        self.write(ctx)

    def write(self, ctx):
        ctx.save(
            snapshot=[self.last_applied, self.state, self.log.last_included_index, self.log.last_included_term],
            log=list(self.log),
        )

    def load_snapshot(self, ctx):
        count, self.state, start, term = ctx.load("snapshot", (0, {}, 0, 0))
        self.log = Log(self.log, start, term)
        self.commit_index = self.last_applied = count

    def handle_install_snapshot(self, message, ctx):
        if message.last_included_index > self.last_applied:
            known = self.log.term_at(message.last_included_index) == message.last_included_term
            self.log = Log(
                self.log[message.last_included_index :] if known else [],
                message.last_included_index,
                message.last_included_term,
            )
            self.state = message.state
            self.commit_index = self.last_applied = message.last_included_index
            self.write(ctx)
