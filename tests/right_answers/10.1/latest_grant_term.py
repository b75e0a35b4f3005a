"""Remembers the latest term in which each peer said yes; a repeated request is confirmed without a new wait."""

from labsupport.lessons.l10_raft.raft import Vote, WithoutElections


class Elections(WithoutElections):
    def on_start(self, ctx):
        self.granted_in = {}
        super().on_start(ctx)

    def see_term(self, term, ctx):
        if term > self.term:
            self.change_term(term, None, ctx)
            self.role = "follower"

    def campaign(self, ctx):
        self.change_term(self.term + 1, ctx.me, ctx)
        self.role = "candidate"
        self.ask_for_votes(ctx)
        self.lead_if_elected(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        present = message.term == self.term
        if present and self.vote is None and self.may_lead(message):
            self.change_term(self.term, sender, ctx)
            self.await_leader(ctx)
        ctx.send(sender, Vote(self.term, present and self.vote == sender))

    def on_vote(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        if message.granted:
            self.granted_in[sender] = max(message.term, self.granted_in.get(sender, 0))
            self.lead_if_elected(ctx)

    def lead_if_elected(self, ctx):
        yes = 1 + sum(term == self.term for term in self.granted_in.values())
        if self.role == "candidate" and yes > len(ctx.peers) + 1 - yes:
            self.lead(ctx)
