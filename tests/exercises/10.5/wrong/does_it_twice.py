"""Puts a command into the log again if it was not carried out within 0.3 seconds. Breaks "no client can tell your
three nodes from a single store": on a slow or cut network one write happens twice, the second time over somebody
else's."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        number = self.propose(command, ctx)
        self.waiting[number, self.current_term] = message
        ctx.spawn(self.insist(message, command, (number, self.current_term), ctx))

    async def insist(self, message, command, entry, ctx):
        await ctx.sleep(0.3)
        if self.role == "leader" and self.waiting.pop(entry, None) is not None:
            self.handle_client_request(message, command, ctx)

    def handle_applied_entry(self, number, term, answer, ctx):
        message = self.waiting.pop((number, term), None)
        if message is not None:
            ctx.reply(message, answer)
