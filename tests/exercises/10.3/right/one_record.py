"""Keeps term and vote as one record under a name of its own."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        record = ctx.load("ballot", {"term": 0, "vote": None})
        self.current_term, self.voted_for = record["term"], record["vote"]
        saved = ctx.load("log", None)
        self.log = Log() if saved is None else Log(saved)

    def set_term_and_vote(self, term, vote, ctx):
        ctx.save(ballot={"term": term, "vote": vote})
        self.current_term, self.voted_for = term, vote

    def replace_entries_after(self, count, entries, ctx):
        self.log[count:] = entries
        ctx.save(log=list(self.log))
