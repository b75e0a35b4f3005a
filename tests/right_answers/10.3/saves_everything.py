"""One helper writes term, vote and log together after any change."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def recall(self, ctx):
        self.term, self.vote = ctx.load("term", 0), ctx.load("vote", None)
        self.log = Log(ctx.load("log", []))

    def write_all(self, ctx):
        ctx.save(term=self.term, vote=self.vote, log=list(self.log))

    def change_term(self, term, vote, ctx):
        self.term, self.vote = term, vote
        self.write_all(ctx)

    def change_log(self, count, entries, ctx):
        self.log[count:] = entries
        self.write_all(ctx)
