from labsupport.lessons.l10_raft.raft import Log, WithoutPersistence


class Persistence(WithoutPersistence):
    def set_term_and_vote(self, term, voted_for, ctx):
        """Set `self.current_term` and `self.voted_for`, and make them durable."""
        self.current_term = term
        self.voted_for = voted_for
        # A single write ensures that a crash cannot separate the vote from its term.
        ctx.save(term=term, vote=voted_for)

    def load_state(self, ctx):
        """Load the persistent state. Called at the first start and after every crash."""
        # Stage 2: self.log is as it was before the crash.
        self.current_term = ctx.load("term", 0)
        self.voted_for = ctx.load("vote", None)

    def replace_entries_after(self, index, entries, ctx):
        """Discard every entry after `index`, append `entries`, and make the log durable."""
        raise NotImplementedError("Stage 2: update and save the log")
