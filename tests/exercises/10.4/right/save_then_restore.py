"""Both compact and install only write the disk, and then read everything back as a restart does."""

from copy import deepcopy

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def take_snapshot(self, ctx):
        self.write_snapshot(self.state, self.last_applied, self.log.term_at(self.last_applied), ctx)

    def load_snapshot(self, ctx):
        saved = ctx.load("snapshot", {"state": {}, "count": 0, "term": 0})
        self.log = Log(ctx.load("log", []), saved["count"], saved["term"])
        self.state = deepcopy(saved["state"])
        self.last_applied = self.commit_index = saved["count"]

    def handle_install_snapshot(self, message, ctx):
        if message.last_included_index > self.commit_index:
            self.write_snapshot(message.state, message.last_included_index, message.last_included_term, ctx)

    def write_snapshot(self, state, count, term, ctx):
        rest = list(self.log[count:]) if self.log.term_at(count) == term else []
        ctx.save(snapshot={"state": deepcopy(state), "count": count, "term": term}, log=rest)
        self.load_snapshot(ctx)
