"""Refuses a cas from its own store if the value differs: a leader that was replaced refuses one that should
succeed."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        if command[0] == "cas" and self.state.get(command[1]) != command[2]:
            ctx.reply(message, self.apply_command(command))
            return
        self.waiting[self.propose(command, ctx), self.current_term] = message

    def handle_applied_entry(self, number, term, answer, ctx):
        message = self.waiting.pop((number, term), None)
        if message is not None:
            ctx.reply(message, answer)
