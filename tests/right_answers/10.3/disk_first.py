"""Writes to the disk before it changes memory, and works out how many entries a snapshot has replaced."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def recall(self, ctx):
        self.term, self.vote, self.log = ctx.load("term", 0), ctx.load("vote", None), Log(ctx.load("log", []))

    def change_term(self, term, vote, ctx):
        ctx.save(term=term, vote=vote)
        self.term, self.vote = term, vote

    def change_log(self, count, entries, ctx):
        left, entries = list(self.log), list(entries)
        gone = len(self.log) - len(left)
        ctx.save(log=left[: count - gone] + entries)
        self.log[count:] = entries
