"""The node saves its term and vote 20 ms after they change, when its response has already been sent."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        """Load the persistent state. Called at the first start and after every crash."""
        self.current_term = ctx.load("term", 0)
        self.voted_for = ctx.load("vote", None)
        self.log = Log(ctx.load("log", []))

    def set_term_and_vote(self, term, voted_for, ctx):
        """Set `self.current_term` and `self.voted_for`, and make them durable."""
        self.current_term = term
        self.voted_for = voted_for
        ctx.spawn(self.save_later(ctx))

    def replace_entries_after(self, index, entries, ctx):
        """Discard every entry after `index`, append `entries`, and make the log durable."""
        self.log.replace_after(index, entries)
        ctx.save(log=list(self.log))

    async def save_later(self, ctx):
        await ctx.sleep(0.02)
        ctx.save(term=self.current_term, vote=self.voted_for)
