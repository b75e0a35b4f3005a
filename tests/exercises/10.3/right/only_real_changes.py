"""Compares with what the disk has or the log had, and saves only when something differs."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        self.current_term, self.voted_for = ctx.load("term", 0), ctx.load("vote", None)
        self.log = Log(ctx.load("log", []))

    def set_term_and_vote(self, term, vote, ctx):
        if (term, vote) != (ctx.load("term", 0), ctx.load("vote", None)):
            ctx.save(term=term, vote=vote)
        self.current_term, self.voted_for = term, vote

    def replace_entries_after(self, count, entries, ctx):
        before = list(self.log)
        self.log[count:] = entries
        if list(self.log) != before:
            ctx.save(log=list(self.log))
