"""Tallies yes and no; a candidate that can no longer win is a follower again, and keeps its vote."""

from labsupport.lessons.l10_raft.raft import Vote, WithoutElections


class Elections(WithoutElections):
    def see_term(self, term, ctx):
        if term > self.term:
            self.change_term(term, None, ctx)
            self.role = "follower"

    def campaign(self, ctx):
        self.change_term(self.term + 1, ctx.me, ctx)
        self.role = "candidate"
        self.tally = {ctx.me: True}
        self.ask_for_votes(ctx)
        self.judge_tally(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        granted = message.term == self.term and self.vote in (None, sender) and self.may_lead(message)
        if granted:
            self.change_term(self.term, sender, ctx)
            self.await_leader(ctx)
        ctx.send(sender, Vote(self.term, granted))

    def on_vote(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        if self.role == "candidate" and message.term == self.term:
            self.tally[sender] = self.tally.get(sender, False) or message.granted
            self.judge_tally(ctx)

    def judge_tally(self, ctx):
        size = len(ctx.peers) + 1
        yes = sum(self.tally.values())
        if yes > size / 2:
            self.lead(ctx)
        elif yes + size - len(self.tally) <= size / 2:
            self.role = "follower"
