"""Tells a client whose entry was replaced that it will never happen."""

from labsupport import Error
from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.asked = []
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        number = self.propose(command, ctx)
        self.asked.append((number, self.current_term, message))

    def handle_applied_entry(self, number, term, answer, ctx):
        still = []
        for place, written, message in self.asked:
            if place != number:
                still.append((place, written, message))
            elif written == term:
                ctx.reply(message, answer)
            else:
                ctx.reply(message, Error(14, "another entry has taken its place"))
        self.asked = still
