"""Compares the entry's term with the present one, not that of the request: a deposed leader answers for its
successor's entry."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def ask(self, message, command, ctx):
        self.waiting[self.propose(command, ctx)] = message

    def done(self, number, term, answer, ctx):
        message = self.waiting.pop(number, None)
        if message is not None and term == self.term:
            ctx.reply(message, answer)
