"""Remembers only the latest request: of two clients who ask together, the first is never answered."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def ask(self, message, command, ctx):
        self.waiting = {(self.propose(command, ctx), self.term): message}

    def done(self, number, term, answer, ctx):
        message = self.waiting.pop((number, term), None)
        if message is not None:
            ctx.reply(message, answer)
