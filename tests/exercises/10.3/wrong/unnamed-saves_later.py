"""Saves the log a moment later, beside the handler: a crash in between loses entries that were acknowledged."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        self.current_term = ctx.load("term", 0)
        self.voted_for = ctx.load("vote", None)
        self.log = Log(ctx.load("log", []))

    def set_term_and_vote(self, term, vote, ctx):
        self.current_term, self.voted_for = term, vote
        ctx.save(term=term, vote=vote)

    def replace_entries_after(self, count, entries, ctx):
        self.log[count:] = entries
        ctx.spawn(self.write_log(ctx))

    async def write_log(self, ctx):
        await ctx.sleep(0.05)
        ctx.save(log=list(self.log))
