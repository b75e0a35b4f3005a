"""Collects the names of this term's voters in a set, and leads with more than half of all nodes."""

from labsupport.lessons.l10_raft.raft import RequestVoteResponse, WithoutElections


class Elections(WithoutElections):
    def observe_term(self, term, ctx):
        if term > self.current_term:
            self.set_term_and_vote(term, None, ctx)
            self.role = "follower"

    def start_election(self, ctx):
        self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
        self.role = "candidate"
        self.voters = {ctx.me}
        self.send_vote_requests(ctx)
        self.lead_if_elected(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        granted = message.term == self.current_term and self.voted_for in (None, sender) and self.is_up_to_date(message)
        if granted:
            self.set_term_and_vote(self.current_term, sender, ctx)
            self.reset_election_timer(ctx)
        ctx.send(sender, RequestVoteResponse(self.current_term, granted))

    def on_request_vote_response(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if self.role == "candidate" and message.term == self.current_term and message.vote_granted:
            self.voters.add(sender)
            self.lead_if_elected(ctx)

    def lead_if_elected(self, ctx):
        if 2 * len(self.voters) > len(ctx.peers) + 1:
            self.become_leader(ctx)
