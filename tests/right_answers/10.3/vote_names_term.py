"""Saves a vote together with its term, or else the term alone; the later of the two is the present term."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def recall(self, ctx):
        voted_in, name = ctx.load("last_vote", [0, None])
        self.term = max(voted_in, ctx.load("term", 0))
        self.vote = name if voted_in == self.term else None
        self.log = Log(ctx.load("log", []))

    def change_term(self, term, vote, ctx):
        if vote is None:
            ctx.save(term=term)
        else:
            ctx.save(last_vote=[term, vote])
        self.term, self.vote = term, vote

    def change_log(self, count, entries, ctx):
        self.log[count:] = entries
        ctx.save(log=list(self.log))
