"""Compares with what the disk has or the log had, and saves only when something differs."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def recall(self, ctx):
        self.term, self.vote = ctx.load("term", 0), ctx.load("vote", None)
        self.log = Log(ctx.load("log", []))

    def change_term(self, term, vote, ctx):
        if (term, vote) != (ctx.load("term", 0), ctx.load("vote", None)):
            ctx.save(term=term, vote=vote)
        self.term, self.vote = term, vote

    def change_log(self, count, entries, ctx):
        before = list(self.log)
        self.log[count:] = entries
        if list(self.log) != before:
            ctx.save(log=list(self.log))
