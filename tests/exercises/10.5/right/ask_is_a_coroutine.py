"""Waits in `ask` itself until the entry has been carried out."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.answers = {}
        super().on_start(ctx)

    async def handle_client_request(self, message, command, ctx):
        entry = self.propose(command, ctx), self.current_term
        while entry not in self.answers:
            await ctx.sleep(0.01)
        ctx.reply(message, self.answers.pop(entry))

    def handle_applied_entry(self, number, term, answer, ctx):
        self.answers[number, term] = answer
