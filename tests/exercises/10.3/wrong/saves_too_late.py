"""Saves the log a little later, so that several changes need one save. Breaks "a node that has crashed at any moment
keeps … its entries": it has told the leader that it has them, and crashes before it saves."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        self.current_term = ctx.load("term", 0)
        self.voted_for = ctx.load("vote")
        self.log = Log(ctx.load("log", []))
        self.saving = False

    def set_term_and_vote(self, term, vote, ctx):
        self.current_term, self.voted_for = term, vote
        ctx.save(term=term, vote=vote)

    def replace_entries_after(self, count, entries, ctx):
        self.log[count:] = entries
        if not self.saving:
            self.saving = True
            ctx.spawn(self.save_log(ctx))

    async def save_log(self, ctx):
        await ctx.sleep(0.02)
        self.saving = False
        ctx.save(log=list(self.log))
