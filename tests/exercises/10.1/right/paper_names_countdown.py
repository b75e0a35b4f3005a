"""Count down the votes that are still needed (model-written)."""

from labsupport.lessons.l10_raft.raft import RequestVoteResponse, WithoutElections


class Elections(WithoutElections):
    def observe_term(self, term, ctx):
        if term <= self.current_term:
            return
        self.role = "follower"
        self.set_term_and_vote(term=term, voted_for=None, ctx=ctx)

    def start_election(self, ctx):
        self.role = "candidate"
        self.undecided = list(ctx.peers)
        self.votes_needed = (len(ctx.peers) + 1) // 2
        self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
        self.send_vote_requests(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if message.term == self.current_term and self.is_up_to_date(message):
            if self.voted_for is None:
                self.set_term_and_vote(message.term, sender, ctx)
            if self.voted_for == sender:
                ctx.send(sender, RequestVoteResponse(term=self.current_term, vote_granted=True))
                self.reset_election_timer(ctx)
                return
        ctx.send(sender, RequestVoteResponse(term=self.current_term, vote_granted=False))

    def on_request_vote_response(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if self.role != "candidate" or message.term < self.current_term:
            return
        if message.vote_granted and sender in self.undecided:
            self.undecided.remove(sender)
            self.votes_needed -= 1
            if self.votes_needed == 0:
                self.become_leader(ctx)
