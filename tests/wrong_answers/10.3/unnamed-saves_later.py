"""Saves the log a moment later, beside the handler: a crash in between loses entries that were acknowledged."""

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
        self.log[count:] = entries
        ctx.spawn(self.write_log(ctx))

    async def write_log(self, ctx):
        await ctx.sleep(0.05)
        ctx.save(log=list(self.log))
