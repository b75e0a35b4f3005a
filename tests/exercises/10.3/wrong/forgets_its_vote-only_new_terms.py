"""Saves only when the term changes: a vote given later in the same term is forgotten."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        self.current_term = ctx.load("term", 0)
        self.voted_for = ctx.load("vote", None)
        self.log = Log(ctx.load("log", []))

    def set_term_and_vote(self, term, vote, ctx):
        if term != self.current_term:
            ctx.save(term=term, vote=vote)
        self.current_term, self.voted_for = term, vote

    def replace_entries_after(self, count, entries, ctx):
        self.log[count:] = entries
        ctx.save(log=list(self.log))
