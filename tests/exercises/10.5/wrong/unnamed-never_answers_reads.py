"""Answers writes alone."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        self.waiting[self.propose(command, ctx)] = (self.current_term, message)

    def handle_applied_entry(self, number, term, answer, ctx):
        asked_in, message = self.waiting.pop(number, (None, None))
        if asked_in == term and type(answer).__name__ != "KeyRead":
            ctx.reply(message, answer)
