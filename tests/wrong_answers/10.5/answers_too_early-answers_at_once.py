"""Proposes, carries out and answers at once: a client is told of a write that may never be committed."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def ask(self, message, command, ctx):
        self.propose(command, ctx)
        ctx.reply(message, self.carry_out(command))

    def done(self, number, term, answer, ctx):
        message = self.waiting.pop((number, term), None)
        if message is not None:
            ctx.reply(message, answer)
