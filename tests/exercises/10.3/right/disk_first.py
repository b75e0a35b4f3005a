"""Writes to the disk before it changes memory, and works out how many entries a snapshot has replaced."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        self.current_term, self.voted_for, self.log = (
            ctx.load("term", 0),
            ctx.load("vote", None),
            Log(ctx.load("log", [])),
        )

    def set_term_and_vote(self, term, vote, ctx):
        ctx.save(term=term, vote=vote)
        self.current_term, self.voted_for = term, vote

    def replace_entries_after(self, count, entries, ctx):
        left, entries = list(self.log), list(entries)
        gone = len(self.log) - len(left)
        ctx.save(log=left[: count - gone] + entries)
        self.log[count:] = entries
