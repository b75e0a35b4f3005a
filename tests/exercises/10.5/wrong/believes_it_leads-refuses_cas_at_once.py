"""Refuses a cas at once if its own store has another value than the old one."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.unanswered = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        if command[0] == "cas":
            _, key, old, _ = command
            if self.state.get(key) != old:  # nothing to write, so nothing to agree on
                ctx.reply(message, self.apply_command(command))
                return
        number = self.propose(command, ctx)
        self.unanswered[number, self.current_term] = message

    def handle_applied_entry(self, number, term, answer, ctx):
        message = self.unanswered.pop((number, term), None)
        if message is not None:
            ctx.reply(message, answer)
