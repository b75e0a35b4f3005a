"""Files each vote under its term, and counts only the present term's."""

from collections import defaultdict

from labsupport.lessons.l10_raft.raft import Vote, WithoutElections


class Elections(WithoutElections):
    def on_start(self, ctx):
        self.ballots = defaultdict(set)
        super().on_start(ctx)

    def see_term(self, term, ctx):
        if term > self.term:
            self.change_term(term, None, ctx)
            self.role = "follower"

    def campaign(self, ctx):
        self.role = "candidate"
        self.change_term(self.term + 1, ctx.me, ctx)
        self.ask_for_votes(ctx)
        self.file_ballot(self.term, ctx.me, ctx)

    def on_request_vote(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        taken = self.vote is not None and self.vote != sender
        if message.term < self.term or taken or not self.may_lead(message):
            ctx.send(sender, Vote(self.term, False))
            return
        self.change_term(message.term, sender, ctx)
        ctx.send(sender, Vote(self.term, True))
        self.await_leader(ctx)

    def on_vote(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        if message.granted:
            self.file_ballot(message.term, sender, ctx)

    def file_ballot(self, term, voter, ctx):
        self.ballots[term].add(voter)
        if self.role == "candidate" and len(self.ballots[self.term]) >= (len(ctx.peers) + 1) // 2 + 1:
            self.lead(ctx)
