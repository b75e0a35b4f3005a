"""Tells the client after half a second that its request was refused. Breaks "Then there is only one honest answer:
none": the entry is still in the log, and is carried out when the others can be reached again."""

from labsupport import Error
from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        entry = self.propose(command, ctx), self.current_term
        self.waiting[entry] = message
        ctx.spawn(self.expire(entry, ctx))

    async def expire(self, entry, ctx):
        await ctx.sleep(0.5)
        if entry in self.waiting:
            ctx.reply(self.waiting.pop(entry), Error(11, "no majority, nothing was changed"))

    def handle_applied_entry(self, number, term, answer, ctx):
        if (number, term) in self.waiting:
            ctx.reply(self.waiting.pop((number, term)), answer)
