"""Takes its term from the last entry after a crash: it falls back to an earlier term than it had entered."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        self.voted_for = ctx.load("vote", None)
        self.log = Log(ctx.load("log", []))
        self.current_term = self.log.term_at(len(self.log))

    def set_term_and_vote(self, term, vote, ctx):
        self.current_term, self.voted_for = term, vote
        ctx.save(vote=vote)

    def replace_entries_after(self, count, entries, ctx):
        self.log[count:] = entries
        ctx.save(log=list(self.log))
