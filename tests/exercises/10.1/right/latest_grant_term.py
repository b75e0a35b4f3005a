"""Remembers the latest term in which each peer said yes; a repeated request is confirmed without a new wait."""

from labsupport.lessons.l10_raft.raft import RequestVoteResponse, WithoutElections


class Elections(WithoutElections):
    def on_start(self, ctx):
        self.granted_in = {}
        super().on_start(ctx)

    def observe_term(self, term, ctx):
        if term > self.current_term:
            self.set_term_and_vote(term, None, ctx)
            self.role = "follower"

    def start_election(self, ctx):
        self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
        self.role = "candidate"
        self.send_vote_requests(ctx)
        self.lead_if_elected(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        present = message.term == self.current_term
        if present and self.voted_for is None and self.is_up_to_date(message):
            self.set_term_and_vote(self.current_term, sender, ctx)
            self.reset_election_timer(ctx)
        ctx.send(sender, RequestVoteResponse(self.current_term, present and self.voted_for == sender))

    def on_request_vote_response(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if message.vote_granted:
            self.granted_in[sender] = max(message.term, self.granted_in.get(sender, 0))
            self.lead_if_elected(ctx)

    def lead_if_elected(self, ctx):
        yes = 1 + sum(term == self.current_term for term in self.granted_in.values())
        if self.role == "candidate" and yes > len(ctx.peers) + 1 - yes:
            self.become_leader(ctx)
