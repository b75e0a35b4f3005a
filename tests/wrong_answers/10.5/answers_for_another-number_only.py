"""Remembers clients by number alone: one whose entry was overwritten gets another command's answer."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def ask(self, message, command, ctx):
        self.waiting[self.propose(command, ctx)] = message

    def done(self, number, term, answer, ctx):
        message = self.waiting.pop(number, None)
        if message is not None:
            ctx.reply(message, answer)
