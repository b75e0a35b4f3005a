"""Carries the command out once more for the answer: a cas that has succeeded is reported as failed."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def ask(self, message, command, ctx):
        self.waiting[self.propose(command, ctx), self.term] = (message, command)

    def done(self, number, term, answer, ctx):
        if (number, term) in self.waiting:
            message, command = self.waiting.pop((number, term))
            ctx.reply(message, self.carry_out(command))
