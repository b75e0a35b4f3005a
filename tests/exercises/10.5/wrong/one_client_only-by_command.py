"""Finds the request by what it asks for. Breaks "each client is answered": two clients read the same key at the same
time, and only the second one hears something."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        number = self.propose(command, ctx)
        self.waiting[str(command)] = number, self.current_term, message

    def handle_applied_entry(self, number, term, answer, ctx):
        for command, (place, asked_in, message) in list(self.waiting.items()):
            if (place, asked_in) == (number, term):
                ctx.reply(message, answer)
                del self.waiting[command]
