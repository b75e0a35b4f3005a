"""Puts the next command into the log only when the one before is done. Breaks "each client is answered within a
second": if an entry was lost with a change of leaders, this node never takes another request when it leads again."""

from collections import deque

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.queue, self.current = deque(), None
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        self.queue.append((message, command))
        self.go_on(ctx)

    def go_on(self, ctx):
        if self.current is None and self.queue:
            message, command = self.queue.popleft()
            self.current = self.propose(command, ctx), self.current_term, message

    def handle_applied_entry(self, number, term, answer, ctx):
        if self.current is not None and self.current[:2] == (number, term):
            ctx.reply(self.current[2], answer)
            self.current = None
            if self.role == "leader":
                self.go_on(ctx)
