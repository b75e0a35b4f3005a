"""Keeps a list of tickets, answers the one that fits, and drops those that can no longer happen."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.tickets = []
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        self.tickets.append({"number": self.propose(command, ctx), "term": self.current_term, "message": message})

    def handle_applied_entry(self, number, term, answer, ctx):
        due = [ticket for ticket in self.tickets if ticket["number"] == number and ticket["term"] == term]
        self.tickets = [ticket for ticket in self.tickets if ticket["number"] > number and ticket["term"] >= term]
        for ticket in due:
            ctx.reply(ticket["message"], answer)
