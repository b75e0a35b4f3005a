"""Puts a request in again when another entry has taken its place. But then this node has been replaced, and `propose`
is for the leader's log: a follower writes entries of its own into a term that another node leads."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        number = self.propose(command, ctx)
        self.waiting[number] = (self.current_term, message, command)

    def handle_applied_entry(self, number, term, answer, ctx):
        if number not in self.waiting:
            return
        asked_in, message, command = self.waiting.pop(number)
        if asked_in == term:
            ctx.reply(message, answer)
        else:
            self.handle_client_request(message, command, ctx)
