"""Checks that it leads instead of the term: elected again, it gives an old client the answer of another's entry."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        self.waiting[self.propose(command, ctx)] = message

    def handle_applied_entry(self, number, term, answer, ctx):
        message = self.waiting.pop(number, None)
        if message is not None and self.role == "leader":
            ctx.reply(message, answer)
