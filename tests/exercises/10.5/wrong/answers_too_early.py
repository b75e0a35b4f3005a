"""Answers when the leader has the request in its log."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        self.propose(command, ctx)
        ctx.reply(message, self.apply_command(command))

    def handle_applied_entry(self, number, term, answer, ctx):
        pass
