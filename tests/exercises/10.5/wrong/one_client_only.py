"""Remembers only the last request. Breaks "each client is answered within a second": when two clients ask at nearly
the same time, the first one is forgotten."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.number = self.asked_in = self.message = None
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        self.number, self.asked_in, self.message = self.propose(command, ctx), self.current_term, message

    def handle_applied_entry(self, number, term, answer, ctx):
        if self.message is not None and (number, term) == (self.number, self.asked_in):
            ctx.reply(self.message, answer)
            self.message = None
