"""Takes its term from the last entry after a crash: it falls back to an earlier term than it had entered."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def recall(self, ctx):
        self.vote = ctx.load("vote", None)
        self.log = Log(ctx.load("log", []))
        self.term = self.log.term_at(len(self.log))

    def change_term(self, term, vote, ctx):
        self.term, self.vote = term, vote
        ctx.save(vote=vote)

    def change_log(self, count, entries, ctx):
        self.log[count:] = entries
        ctx.save(log=list(self.log))
