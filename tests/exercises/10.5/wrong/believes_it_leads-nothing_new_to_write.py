"""Answers a write at once if the store has this value already. The value may be a replaced leader's,
or about to be changed by an open write; then the client was told 'done', and a read says something
else. Breaks 'no client can tell your three nodes from a single store'."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        match command:
            case ["write", key, value] if key in self.state and self.state[key] == value:
                return ctx.reply(message, self.apply_command(command))  # nothing changes
        number = self.propose(command, ctx)
        self.waiting[number, self.current_term] = message

    def handle_applied_entry(self, number, term, answer, ctx):
        message = self.waiting.pop((number, term), None)
        if message is not None:
            ctx.reply(message, answer)
