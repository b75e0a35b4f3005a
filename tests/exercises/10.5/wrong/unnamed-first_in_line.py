"""Answers the longest waiting client for any entry: after a change of leader, clients get others' answers."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = []
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        self.propose(command, ctx)
        self.waiting.append(message)

    def handle_applied_entry(self, number, term, answer, ctx):
        if self.waiting:
            ctx.reply(self.waiting.pop(0), answer)
