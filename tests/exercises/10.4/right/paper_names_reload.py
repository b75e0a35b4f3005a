"""Save the snapshot under three keys and reload it from disk (model-written)."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def write_to_disk(self, index, term, state, entries, ctx):
        ctx.save(
            last_included_index=index,
            last_included_term=term,
            machine=state,
            log=list(Log(entries, last_included_index=index, last_included_term=term)),
        )
        self.load_snapshot(ctx)

    def take_snapshot(self, ctx):
        index = self.last_applied
        entries = self.log.entries_after(index)
        self.write_to_disk(index, self.log.term_at(index), self.state, entries, ctx)

    def load_snapshot(self, ctx):
        index = ctx.load("last_included_index", None)
        if index is None:
            return
        self.log = Log(ctx.load("log", []), index, ctx.load("last_included_term", 0))
        self.state = ctx.load("machine", {})
        self.commit_index = index
        self.last_applied = index

    def handle_install_snapshot(self, request, ctx):
        index = request.last_included_index
        if index > self.last_applied:
            entries = []
            if self.log.term_at(index) == request.last_included_term:
                entries = self.log.entries_after(index)
            self.write_to_disk(index, request.last_included_term, request.state, entries, ctx)
