"""Saves the log only when it has grown: entries that replace as many or more are lost in a crash."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def recall(self, ctx):
        self.term = ctx.load("term", 0)
        self.vote = ctx.load("vote", None)
        self.log = Log(ctx.load("log", []))

    def change_term(self, term, vote, ctx):
        self.term, self.vote = term, vote
        ctx.save(term=term, vote=vote)

    def change_log(self, count, entries, ctx):
        before = len(self.log)
        self.log[count:] = entries
        if len(self.log) > before:
            ctx.save(log=list(self.log))
