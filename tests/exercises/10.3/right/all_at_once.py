"""Saves everything whenever something changes."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        self.current_term, self.voted_for = ctx.load("promises", [0, None])
        self.log = Log(ctx.load("log", []))

    def set_term_and_vote(self, term, vote, ctx):
        self.current_term = term
        self.voted_for = vote
        self.write_down(ctx)

    def replace_entries_after(self, count, entries, ctx):
        del self.log[count:]
        self.log[count:] = entries
        self.write_down(ctx)

    def write_down(self, ctx):
        ctx.save(promises=[self.current_term, self.voted_for], log=list(self.log))
