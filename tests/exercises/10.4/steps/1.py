from labsupport.lessons.l10_raft.raft import Log, WithoutSnapshots


class Snapshots(WithoutSnapshots):
    def take_snapshot(self, ctx):
        """Replace the applied entries with a snapshot. Called when there are 20 or more."""
        index = self.last_applied
        term = self.log.term_at(index)
        self.log = Log(self.log.entries_after(index), index, term)
        ctx.save(log=list(self.log))

    def load_snapshot(self, ctx):
        """Restore the saved snapshot, if there is one. Called at every start.

        At this point, `self.log` holds the saved entries but numbers them from index 1.
        """
        # Stage 2: A restarted server continues from its last snapshot.

    def handle_install_snapshot(self, request, ctx):
        """Process an InstallSnapshot from the current leader.

        `request` has the fields `last_included_index`, `last_included_term` and `state`.
        """
        index = request.last_included_index
        term = request.last_included_term
        raise NotImplementedError("Stage 3: install and save the snapshot")
