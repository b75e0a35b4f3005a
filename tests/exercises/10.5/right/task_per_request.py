"""A task for each request looks every few milliseconds whether its entry was carried out, and then answers."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.outcomes = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        entry = (self.propose(command, ctx), self.current_term)
        self.outcomes[entry] = []
        ctx.spawn(self.answer_when_done(message, entry, ctx))

    async def answer_when_done(self, message, entry, ctx):
        pause = 0.005
        while not self.outcomes[entry] and self.last_applied < entry[0]:
            await ctx.sleep(pause)
            pause = min(2 * pause, 0.1)
        for answer in self.outcomes.pop(entry):
            ctx.reply(message, answer)

    def handle_applied_entry(self, number, term, answer, ctx):
        if (number, term) in self.outcomes:
            self.outcomes[number, term].append(answer)
