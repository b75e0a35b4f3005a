"""Saves a vote together with its term, or else the term alone; the later of the two is the present term."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        voted_in, name = ctx.load("last_vote", [0, None])
        self.current_term = max(voted_in, ctx.load("term", 0))
        self.voted_for = name if voted_in == self.current_term else None
        self.log = Log(ctx.load("log", []))

    def set_term_and_vote(self, term, vote, ctx):
        if vote is None:
            ctx.save(term=term)
        else:
            ctx.save(last_vote=[term, vote])
        self.current_term, self.voted_for = term, vote

    def replace_entries_after(self, count, entries, ctx):
        self.log[count:] = entries
        ctx.save(log=list(self.log))
