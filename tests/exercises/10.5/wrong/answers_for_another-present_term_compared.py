"""Compares the entry's term with the present one, not that of the request: a deposed leader answers for its
successor's entry."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        self.waiting[self.propose(command, ctx)] = message

    def handle_applied_entry(self, number, term, answer, ctx):
        message = self.waiting.pop(number, None)
        if message is not None and term == self.current_term:
            ctx.reply(message, answer)
