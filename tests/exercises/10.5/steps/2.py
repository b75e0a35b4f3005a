from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}  # This holds the pending requests by log index.
        super().on_start(ctx)

    def handle_client_request(self, request, command, ctx):
        """Start to process a client's request. Called only on the leader."""
        index = self.propose(command, ctx)
        self.waiting[index] = request

    def handle_applied_entry(self, index, term, result, ctx):
        """Handle the `result` of the entry at `index`, which was created in `term`.

        Called on every server, for every entry that the server applies.
        """
        if index not in self.waiting:
            return
        request = self.waiting.pop(index)
        ctx.reply(request, result)
