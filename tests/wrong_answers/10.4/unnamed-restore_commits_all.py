"""Takes all entries on the disk for committed at a start: entries that no majority has are carried out."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def compact(self, ctx):
        count = self.applied
        last_term = self.log.term_at(count)
        self.log = Log(self.log[count:], count, last_term)
        ctx.save(snapshot=[dict(self.state), count, last_term], log=list(self.log))

    def restore(self, ctx):
        state, count, last_term = ctx.load("snapshot", [{}, 0, 0])
        self.log = Log(list(self.log), count, last_term)
        self.state = dict(state)
        self.applied, self.commit = count, len(self.log)

    def install(self, message, ctx):
        count, last_term = message.count, message.last_term
        if count <= self.applied:
            return
        rest = self.log[count:] if self.log.term_at(count) == last_term else []
        self.log = Log(rest, count, last_term)
        self.state = dict(message.state)
        self.commit = self.applied = count
        ctx.save(snapshot=[dict(self.state), count, last_term], log=list(self.log))
