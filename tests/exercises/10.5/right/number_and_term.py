"""Every command goes through the log; its client is remembered under the entry's number and term."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        self.waiting[self.propose(command, ctx), self.current_term] = message

    def handle_applied_entry(self, number, term, answer, ctx):
        message = self.waiting.pop((number, term), None)
        if message is not None:
            ctx.reply(message, answer)
