"""Keeps voters in a list: a vote that arrives twice counts twice, and a minority elects a second leader."""

from labsupport.lessons.l10_raft.raft import Vote, WithoutElections


class Elections(WithoutElections):
    def see_term(self, term, ctx):
        if term > self.term:
            self.change_term(term, None, ctx)
            self.role = "follower"

    def campaign(self, ctx):
        self.change_term(self.term + 1, ctx.me, ctx)
        self.role = "candidate"
        self.voters = [ctx.me]
        self.ask_for_votes(ctx)
        self.lead_if_elected(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        granted = message.term == self.term and self.vote in (None, sender) and self.may_lead(message)
        if granted:
            self.change_term(self.term, sender, ctx)
            self.await_leader(ctx)
        ctx.send(sender, Vote(self.term, granted))

    def on_vote(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        if self.role == "candidate" and message.term == self.term and message.granted:
            self.voters.append(sender)
            self.lead_if_elected(ctx)

    def lead_if_elected(self, ctx):
        if 2 * len(self.voters) > len(ctx.peers) + 1:
            self.lead(ctx)
