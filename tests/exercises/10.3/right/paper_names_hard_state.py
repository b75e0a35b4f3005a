"""Save all persistent state on every change (model-written)."""

from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def load_state(self, ctx):
        self.current_term, self.voted_for = ctx.load("hard_state", [0, None])
        entries = ctx.load("log", None)
        self.log = Log() if entries is None else Log(entries)

    def persist_everything(self, ctx):
        ctx.save(hard_state=[self.current_term, self.voted_for], log=list(self.log))

    def set_term_and_vote(self, term, voted_for, ctx):
        self.current_term, self.voted_for = term, voted_for
        self.persist_everything(ctx)

    def replace_entries_after(self, index, entries, ctx):
        self.log.replace_after(index, entries)
        self.persist_everything(ctx)
