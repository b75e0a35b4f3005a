"""Saves snapshot and remaining log in one step; ignores late snapshots, and keeps a tail that fits."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def take_snapshot(self, ctx):
        count = self.last_applied
        last_term = self.log.term_at(count)
        self.log = Log(self.log[count:], count, last_term)
        ctx.save(snapshot=[dict(self.state), count, last_term], log=list(self.log))

    def load_snapshot(self, ctx):
        state, count, last_term = ctx.load("snapshot", [{}, 0, 0])
        self.log = Log(list(self.log), count, last_term)
        self.state = dict(state)
        self.last_applied = self.commit_index = count

    def handle_install_snapshot(self, message, ctx):
        count, last_term = message.last_included_index, message.last_included_term
        if count <= self.last_applied:
            return
        rest = self.log[count:] if self.log.term_at(count) == last_term else []
        self.log = Log(rest, count, last_term)
        self.state = dict(message.state)
        self.commit_index = self.last_applied = count
        ctx.save(snapshot=[dict(self.state), count, last_term], log=list(self.log))
