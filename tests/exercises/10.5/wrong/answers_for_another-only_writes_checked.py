"""The node compares terms only for writes, so a compare-and-set can receive the result of another leader's entry."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        # This maps the index of each pending entry to its term and its request.
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, request, command, ctx):
        """Start to process a client's request. Called only on the leader."""
        index = self.propose(command, ctx)
        self.waiting[index] = (self.current_term, request, command[0])

    def handle_applied_entry(self, index, term, result, ctx):
        """Handle the `result` of the entry at `index`, which was created in `term`.

        Called on every server, for every entry that the server applies.
        """
        if index not in self.waiting:
            return
        proposed_term, request, operation = self.waiting.pop(index)
        # A different term means that another leader has overwritten the client's entry.
        if term == proposed_term or operation != "write":
            ctx.reply(request, result)
