"""Only a leader answers, and it takes the number alone. Who was replaced and leads again answers an
old client with another one's entry; breaks 'no client can tell your three nodes from a single
store'."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        number = self.propose(command, ctx)
        self.waiting[number] = message

    def handle_applied_entry(self, number, term, answer, ctx):
        message = self.waiting.pop(number, None) if self.role == "leader" else None
        if message is not None:
            ctx.reply(message, answer)
