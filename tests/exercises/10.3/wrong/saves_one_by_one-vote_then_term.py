"""Saves the vote, then the term: a crash between leaves the old term without its vote, which is given again."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        self.current_term = ctx.load("term", 0)
        self.voted_for = ctx.load("vote", None)
        self.log = Log(ctx.load("log", []))

    def set_term_and_vote(self, term, vote, ctx):
        self.current_term, self.voted_for = term, vote
        ctx.save(vote=vote)
        ctx.save(term=term)

    def replace_entries_after(self, count, entries, ctx):
        self.log[count:] = entries
        ctx.save(log=list(self.log))
