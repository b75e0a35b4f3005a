"""Save the term, the vote and the log under separate keys (model-written)."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        self.current_term = ctx.load("current_term", 0)
        self.voted_for = ctx.load("voted_for", None)
        self.log = Log(ctx.load("log", []))

    def set_term_and_vote(self, term, voted_for, ctx):
        self.current_term = term
        self.voted_for = voted_for
        ctx.save(current_term=term, voted_for=voted_for)

    def replace_entries_after(self, index, entries, ctx):
        self.log.replace_after(index, entries)
        ctx.save(log=list(self.log))
