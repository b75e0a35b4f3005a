"""Reads the value when asked, and sends it after the commit: a new leader misses writes that were confirmed."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        early = self.apply_command(command) if command[0] == "read" else None
        self.waiting[self.propose(command, ctx), self.current_term] = (message, early)

    def handle_applied_entry(self, number, term, answer, ctx):
        if (number, term) in self.waiting:
            message, early = self.waiting.pop((number, term))
            ctx.reply(message, answer if early is None else early)
