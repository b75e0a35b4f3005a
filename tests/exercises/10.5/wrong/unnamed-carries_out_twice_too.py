"""Carries the command out once more for the answer: a cas that has succeeded is reported as failed."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        self.waiting[self.propose(command, ctx), self.current_term] = (message, command)

    def handle_applied_entry(self, number, term, answer, ctx):
        if (number, term) in self.waiting:
            message, command = self.waiting.pop((number, term))
            ctx.reply(message, self.apply_command(command))
