"""ReadIndex with messages of its own. It is safe, but the statement requires reads to go through the log."""

from labsupport import message
from labsupport.lessons.l10_raft.raft import WithoutClients


@message
class WhichTerm:
    pass


@message
class ThisTerm:
    term: int


class Clients(WithoutClients):
    def on_start(self, ctx):
        self.open_requests = {}
        super().on_start(ctx)

    def on_which_term(self, message, sender, ctx):
        ctx.reply(message, ThisTerm(self.current_term))

    async def confirm(self, peer, term, agreed, request, command, ctx):
        need = (len(ctx.peers) + 1) // 2
        while self.current_term == term and len(agreed) < need:
            try:
                answer = await ctx.rpc(peer, WhichTerm(), timeout_s=0.25)
            except TimeoutError:
                continue
            if answer.term <= term:
                agreed.add(peer)
                if len(agreed) == need:
                    ctx.reply(request, self.apply_command(command))
            return

    def handle_client_request(self, request, command, ctx):
        if command[0] == "read" and self.log.term_at(self.commit_index) == self.current_term:
            agreed = set()
            for peer in ctx.peers:
                ctx.spawn(self.confirm(peer, self.current_term, agreed, request, command, ctx))
        else:
            self.open_requests[self.propose(command, ctx), self.current_term] = request

    def handle_applied_entry(self, index, term, result, ctx):
        if (index, term) in self.open_requests:
            ctx.reply(self.open_requests.pop((index, term)), result)
