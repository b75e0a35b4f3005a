"""Bug: count a peer's vote again each time that it arrives."""

from right import Raft


class Wrong(Raft):
    async def ask_for_vote(self, peer, ctx):
        term = self.term
        try:
            await super().ask_for_vote(peer, ctx)
        finally:
            if self.role == "candidate" and term == self.term:
                ctx.spawn(self.ask_for_vote(peer, ctx))  # Repeat the request for as long as the election lasts.

    def vote_counts(self, term, reply, peer):
        return self.role == "candidate" and term == self.term
