"""A read waits for the next entry that is committed, and there may be none for long."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.writers, self.readers = {}, []
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        if command[0] == "read":
            self.readers.append((message, command))
        else:
            number = self.propose(command, ctx)
            self.writers[number, self.current_term] = message

    def handle_applied_entry(self, number, term, answer, ctx):
        writer = self.writers.pop((number, term), None)
        if writer is not None:
            ctx.reply(writer, answer)
        if term == self.current_term:  # we still lead, a majority has just said so
            readers, self.readers = self.readers, []
            for reader, command in readers:
                ctx.reply(reader, self.apply_command(command))
