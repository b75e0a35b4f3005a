"""The code that several wrong answers to 10.1 share. Each adds its own mistake with `edited_answer`."""

from labsupport.lessons.l10_raft.raft import Vote, WithoutElections


class Elections(WithoutElections):
    def see_term(self, term, ctx):
        if term > self.term:
            self.role = "follower"
            self.change_term(term, None, ctx)

    def campaign(self, ctx):
        self.role, self.votes = "candidate", {ctx.me}
        self.change_term(self.term + 1, ctx.me, ctx)
        self.ask_for_votes(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        granted = message.term == self.term and self.vote in (None, sender) and self.may_lead(message)
        if granted:
            self.change_term(self.term, sender, ctx)
            self.await_leader(ctx)
        ctx.send(sender, Vote(self.term, granted))

    def on_vote(self, message, sender, ctx):
        self.see_term(message.term, ctx)
        if message.granted and message.term == self.term and self.role == "candidate":
            self.votes.add(sender)
            if len(self.votes) > (len(ctx.peers) + 1) / 2:
                self.lead(ctx)
