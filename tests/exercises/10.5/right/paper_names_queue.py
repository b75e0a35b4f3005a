"""Queue the pending requests of the current term (model-written)."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = []
        self.waiting_term = 0
        super().on_start(ctx)

    def handle_client_request(self, request, command, ctx):
        if self.waiting_term != self.current_term:
            self.waiting = []
            self.waiting_term = self.current_term
        self.waiting.append((self.propose(command, ctx), request))

    def handle_applied_entry(self, index, term, result, ctx):
        while self.waiting and self.waiting[0][0] <= index:
            expected_index, request = self.waiting.pop(0)
            if expected_index == index and term == self.waiting_term:
                ctx.reply(request, result)
