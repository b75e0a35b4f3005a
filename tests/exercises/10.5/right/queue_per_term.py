"""Has a queue of clients for each term that it has led, and answers its head when that entry is carried out."""

from collections import deque

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.lines = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        number = self.propose(command, ctx)
        self.lines.setdefault(self.current_term, deque()).append((number, message))

    def handle_applied_entry(self, number, term, answer, ctx):
        line = self.lines.get(term)
        while line and line[0][0] <= number:
            place, message = line.popleft()
            if place == number:
                ctx.reply(message, answer)
