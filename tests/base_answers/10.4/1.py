"""The code that several wrong answers to 10.4 share. Each adds its own mistake with `edited_answer`."""

from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def compact(self, ctx):
        self.keep(self.applied, self.log.term_at(self.applied), self.log[self.applied :], ctx)

    def restore(self, ctx):
        count, last_term, self.state = ctx.load("snapshot", (0, 0, {}))
        self.log = Log(self.log, count, last_term)
        self.commit = self.applied = count

    def install(self, message, ctx):
        if message.count > self.applied:
            known = self.log.term_at(message.count) == message.last_term
            self.state = message.state
            self.commit = self.applied = message.count
            self.keep(message.count, message.last_term, self.log[message.count :] if known else [], ctx)

    def keep(self, count, last_term, entries, ctx):
        self.log = Log(entries, count, last_term)
        ctx.save(snapshot=[count, last_term, self.state], log=entries)
