"""Saves only votes for others: who votes for itself has promised nothing to anybody, it thinks. After
a crash the candidate votes for a rival in the same term; breaks 'keeps its vote', and 'its term'."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        self.current_term = ctx.load("term", 0)
        self.voted_for = ctx.load("vote", None)
        self.log = Log(ctx.load("log", []))

    def set_term_and_vote(self, term, vote, ctx):
        self.current_term, self.voted_for = term, vote
        if vote != ctx.me:
            ctx.save(term=term, vote=vote)

    def replace_entries_after(self, count, entries, ctx):
        self.log[count:] = entries
        ctx.save(log=list(self.log))
