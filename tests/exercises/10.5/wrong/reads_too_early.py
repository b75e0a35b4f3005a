"""Reads at once, and answers when it knows that it still leads."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        self.waiting[self.propose(command, ctx)] = (
            self.current_term,
            message,
            self.apply_command(command) if command[0] == "read" else None,
        )

    def handle_applied_entry(self, number, term, answer, ctx):
        asked_in, message, found = self.waiting.pop(number, (None, None, None))
        if asked_in == term:
            ctx.reply(message, found or answer)
