"""A read joins an earlier read of the same key that is still open, to save an entry. At a leader that
was replaced without knowing, that entry may have its place before writes that others were told of
since: the read tells the past. Breaks 'no client can tell your three nodes from a single store'."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.waiting = {}  # (number, term) -> messages
        self.open_reads = {}  # (key, term) -> (number, term)
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        read = (command[1], self.current_term) if command[0] == "read" else None
        if read in self.open_reads:
            self.waiting[self.open_reads[read]].append(message)
            return
        entry = self.propose(command, ctx), self.current_term
        self.waiting[entry] = [message]
        if read:
            self.open_reads[read] = entry

    def handle_applied_entry(self, number, term, answer, ctx):
        for message in self.waiting.pop((number, term), []):
            ctx.reply(message, answer)
        for read, entry in list(self.open_reads.items()):
            if entry == (number, term):
                del self.open_reads[read]
