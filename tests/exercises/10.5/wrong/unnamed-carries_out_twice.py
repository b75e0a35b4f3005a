"""Carries the command out itself when its entry is committed, although that "is called for you", and answers with the
second result: a cas that has just succeeded is told to its client as failed."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        number = self.propose(command, ctx)
        self.waiting[number] = (self.current_term, message, command)

    def handle_applied_entry(self, number, term, answer, ctx):
        if number in self.waiting:
            asked_in, message, command = self.waiting.pop(number)
            if asked_in == term:
                ctx.reply(message, self.apply_command(command))
