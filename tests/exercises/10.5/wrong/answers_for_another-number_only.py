"""Remembers clients by number alone: one whose entry was overwritten gets another command's answer."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        self.waiting[self.propose(command, ctx)] = message

    def handle_applied_entry(self, number, term, answer, ctx):
        message = self.waiting.pop(number, None)
        if message is not None:
            ctx.reply(message, answer)
