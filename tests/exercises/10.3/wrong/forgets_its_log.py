"""Has the leader send the log again."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        self.current_term, self.voted_for = ctx.load("term", 0), ctx.load("vote")
        self.log = Log(ctx.load("log", []))

    def set_term_and_vote(self, term, vote, ctx):
        self.current_term, self.voted_for = term, vote
        ctx.save(term=term, vote=vote)

    def replace_entries_after(self, count, entries, ctx):
        self.log[count:] = entries
