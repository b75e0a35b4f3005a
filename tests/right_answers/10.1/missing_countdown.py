"""Counts down the votes that are missing, and strikes each voter off a list so that it counts once."""

from labsupport.lessons.l10_raft.raft import Vote, WithoutElections


class Elections(WithoutElections):
    def see_term(self, term, ctx):
        if term > self.term:
            self.change_term(term, None, ctx)
            self.role = "follower"

    def campaign(self, ctx):
        self.change_term(self.term + 1, ctx.me, ctx)
        self.role = "candidate"
        self.not_yet = list(ctx.peers)
        self.missing = (len(ctx.peers) + 1) // 2
        if self.missing:
            self.ask_for_votes(ctx)
        else:
            self.lead(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        granted = message.term == self.term and self.vote in (None, sender) and self.may_lead(message)
        if granted:
            self.change_term(self.term, sender, ctx)
            self.await_leader(ctx)
        ctx.send(sender, Vote(self.term, granted))

    def on_vote(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        if self.role != "candidate" or message.term != self.term:
            return
        if message.granted and sender in self.not_yet:
            self.not_yet.remove(sender)
            self.missing -= 1
            if self.missing == 0:
                self.lead(ctx)
