"""Gathers reads for 20 ms and proposes one entry for them all; when that is carried out, reads its own store."""

from labsupport.lessons.l10_raft.raft import WithoutClients


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.changes, self.batches, self.gathered = {}, {}, []
        super().on_start(ctx)

    def handle_client_request(self, message, command, ctx):
        if command[0] != "read":
            self.changes[self.propose(command, ctx), self.current_term] = message
            return
        self.gathered.append((message, command))
        if len(self.gathered) == 1:
            ctx.spawn(self.propose_batch(ctx))

    async def propose_batch(self, ctx):
        await ctx.sleep(0.02)
        batch, self.gathered = self.gathered, []
        if self.role == "leader":
            self.batches[self.propose(batch[0][1], ctx), self.current_term] = batch

    def handle_applied_entry(self, number, term, answer, ctx):
        if (number, term) in self.changes:
            ctx.reply(self.changes.pop((number, term)), answer)
        for message, command in self.batches.pop((number, term), []):
            ctx.reply(message, self.apply_command(command))
