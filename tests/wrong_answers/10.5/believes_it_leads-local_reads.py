"""Answers reads from its own store: a leader that was replaced tells the past."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def ask(self, message, command, ctx):
        if command[0] == "read":
            ctx.reply(message, self.carry_out(command))
            return
        self.waiting[self.propose(command, ctx), self.term] = message

    def done(self, number, term, answer, ctx):
        message = self.waiting.pop((number, term), None)
        if message is not None:
            ctx.reply(message, answer)
