"""Saves the snapshot first, then the cut log with its start; a restart finishes a cut that a crash interrupted."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def take_snapshot(self, ctx):
        self.adopt_snapshot(self.state, self.last_applied, self.log.term_at(self.last_applied), ctx)

    def load_snapshot(self, ctx):
        start, start_term = ctx.load("log_start", [0, 0])
        self.log = Log(list(self.log), start, start_term)
        state, count, term = ctx.load("snapshot", [{}, 0, 0])
        if count > start:
            self.cut_log(count, term, ctx)
        self.state = dict(state)
        self.last_applied = self.commit_index = count

    def handle_install_snapshot(self, message, ctx):
        if message.last_included_index > self.last_applied:
            self.adopt_snapshot(message.state, message.last_included_index, message.last_included_term, ctx)

    def adopt_snapshot(self, state, count, term, ctx):
        ctx.save(snapshot=[dict(state), count, term])
        self.cut_log(count, term, ctx)
        self.state = dict(state)
        self.last_applied = count
        self.commit_index = max(self.commit_index, count)

    def cut_log(self, count, term, ctx):
        rest = self.log[count:] if self.log.term_at(count) == term else []
        self.log = Log(rest, count, term)
        ctx.save(log=list(self.log), log_start=[count, term])
