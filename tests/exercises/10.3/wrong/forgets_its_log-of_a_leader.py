"""Saves the log only as a follower, since the followers have what the leader writes. Breaks "keeps … its entries": the
leader counts its own copy for a majority, and after a crash it is gone."""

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
        if self.role != "leader":
            ctx.save(log=list(self.log))
