"""Reads its own store when its whole log is committed: an idle leader that is cut off tells the past."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        if command[0] == "read" and self.commit_index == len(self.log):
            ctx.reply(message, self.apply_command(command))
            return
        self.waiting[self.propose(command, ctx), self.current_term] = message

    def handle_applied_entry(self, number, term, answer, ctx):
        message = self.waiting.pop((number, term), None)
        if message is not None:
            ctx.reply(message, answer)
