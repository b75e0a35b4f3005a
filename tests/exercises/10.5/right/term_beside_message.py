"""Remembers clients by the entry's number before proposing, and answers only if the term is the one noted."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.askers = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        self.askers[len(self.log) + 1] = (self.current_term, message)
        self.propose(command, ctx)

    def handle_applied_entry(self, number, term, answer, ctx):
        if number in self.askers:
            asked_in, message = self.askers.pop(number)
            if asked_in == term:
                ctx.reply(message, answer)
