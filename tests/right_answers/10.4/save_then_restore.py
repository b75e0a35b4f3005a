"""Both compact and install only write the disk, and then read everything back as a restart does."""

from copy import deepcopy

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def compact(self, ctx):
        self.write_snapshot(self.state, self.applied, self.log.term_at(self.applied), ctx)

    def restore(self, ctx):
        saved = ctx.load("snapshot", {"state": {}, "count": 0, "term": 0})
        self.log = Log(ctx.load("log", []), saved["count"], saved["term"])
        self.state = deepcopy(saved["state"])
        self.applied = self.commit = saved["count"]

    def install(self, message, ctx):
        if message.count > self.commit:
            self.write_snapshot(message.state, message.count, message.last_term, ctx)

    def write_snapshot(self, state, count, term, ctx):
        rest = list(self.log[count:]) if self.log.term_at(count) == term else []
        ctx.save(snapshot={"state": deepcopy(state), "count": count, "term": term}, log=rest)
        self.restore(ctx)
