"""Save the snapshot as one record (model-written)."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def adopt_snapshot(self, index, term, state, entries):
        self.log = Log(entries, index, term)
        self.state = dict(state)
        self.last_applied = self.commit_index = index

    def take_snapshot(self, ctx):
        index = self.last_applied
        term = self.log.term_at(index)
        self.log = Log(self.log.entries_after(index), index, term)
        ctx.save(snapshot=[index, term, self.state], log=list(self.log))

    def load_snapshot(self, ctx):
        index, term, state = ctx.load("snapshot", [0, 0, {}])
        self.adopt_snapshot(index, term, state, list(self.log))

    def handle_install_snapshot(self, request, ctx):
        index, term = request.last_included_index, request.last_included_term
        if index <= self.last_applied:
            return
        entries = self.log.entries_after(index) if self.log.term_at(index) == term else []
        self.adopt_snapshot(index, term, request.state, entries)
        ctx.save(snapshot=[index, term, self.state], log=list(self.log))
