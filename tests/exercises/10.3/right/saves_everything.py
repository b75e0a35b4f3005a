"""One helper writes term, vote and log together after any change."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        self.current_term, self.voted_for = ctx.load("term", 0), ctx.load("vote", None)
        self.log = Log(ctx.load("log", []))

    def write_all(self, ctx):
        ctx.save(term=self.current_term, vote=self.voted_for, log=list(self.log))

    def set_term_and_vote(self, term, vote, ctx):
        self.current_term, self.voted_for = term, vote
        self.write_all(ctx)

    def replace_entries_after(self, count, entries, ctx):
        self.log[count:] = entries
        self.write_all(ctx)
