"""Works out the new term and vote first, and writes them to the disk once, only if they change."""

from labsupport.lessons.l10_raft.raft import Vote, WithoutElections


class Elections(WithoutElections):
    def see_term(self, term, ctx):
        if term > self.term:
            self.change_term(term, None, ctx)
            self.role = "follower"

    def campaign(self, ctx):
        self.change_term(self.term + 1, ctx.me, ctx)
        self.role, self.backers = "candidate", set()
        self.ask_for_votes(ctx)
        if not ctx.peers:
            self.lead(ctx)

    def on_request_vote(self, message, sender, ctx):
        later = message.term > self.term
        free = later or (message.term == self.term and self.vote in (None, sender))
        granted = bool(free and self.may_lead(message))
        if not granted:
            self.see_term(message.term, ctx)
        else:
            if (self.term, self.vote) != (message.term, sender):
                self.change_term(message.term, sender, ctx)
            self.role = "follower"
            self.await_leader(ctx)
        ctx.send(sender, Vote(self.term, granted))

    def on_vote(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        if (self.role, self.term, True) == ("candidate", message.term, message.granted):
            self.backers.add(sender)
            if len(self.backers) >= len(ctx.peers) / 2:
                self.lead(ctx)
