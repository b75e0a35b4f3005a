"""Looks once, after 50 ms, whether the entry has been carried out, and gives up if not. Breaks "each client is
answered within a second while the leader is well": a message to the followers was lost, and the entry is committed
with the next heartbeat."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.expected, self.answers = set(), {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        entry = self.propose(command, ctx), self.current_term
        self.expected.add(entry)
        ctx.spawn(self.answer_later(message, entry, ctx))

    async def answer_later(self, message, entry, ctx):
        await ctx.sleep(0.05)
        if entry in self.answers:
            ctx.reply(message, self.answers.pop(entry))
        self.expected.discard(entry)

    def handle_applied_entry(self, number, term, answer, ctx):
        if (number, term) in self.expected:
            self.answers[number, term] = answer
