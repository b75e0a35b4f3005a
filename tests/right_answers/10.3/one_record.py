"""Keeps term and vote as one record under a name of its own."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def recall(self, ctx):
        record = ctx.load("ballot", {"term": 0, "vote": None})
        self.term, self.vote = record["term"], record["vote"]
        saved = ctx.load("log", None)
        self.log = Log() if saved is None else Log(saved)

    def change_term(self, term, vote, ctx):
        ctx.save(ballot={"term": term, "vote": vote})
        self.term, self.vote = term, vote

    def change_log(self, count, entries, ctx):
        self.log[count:] = entries
        ctx.save(log=list(self.log))
