"""Answers reads from its own store: a leader that was replaced tells the past."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        if command[0] == "read":
            ctx.reply(message, self.apply_command(command))
            return
        self.waiting[self.propose(command, ctx), self.current_term] = message

    def handle_applied_entry(self, number, term, answer, ctx):
        message = self.waiting.pop((number, term), None)
        if message is not None:
            ctx.reply(message, answer)
