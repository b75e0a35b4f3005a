"""Answers a read from its own store if no majority has confirmed it after 0.8 seconds, to keep within the second.
Breaks "then there is only one honest answer: none": a leader that is cut off tells the past, only later."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        number = self.propose(command, ctx)
        self.waiting[number] = (self.current_term, message)
        if command[0] == "read":
            ctx.spawn(self.answer_in_time(number, message, command, ctx))

    async def answer_in_time(self, number, message, command, ctx):
        await ctx.sleep(0.8)
        if number in self.waiting and self.waiting[number][1] is message:
            del self.waiting[number]
            ctx.reply(message, self.apply_command(command))

    def handle_applied_entry(self, number, term, answer, ctx):
        asked_in, message = self.waiting.pop(number, (None, None))
        if asked_in == term:
            ctx.reply(message, answer)
