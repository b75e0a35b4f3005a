"""Sorts out candidates with an old log before it looks at their term. Breaks "whoever hears of a later term than its
own enters it": a request of a later term from a node with an old log leaves it, and a leader, in the old term."""

from labsupport.lessons.l10_raft.raft import RequestVoteResponse, WithoutElections


class Elections(WithoutElections):
    def observe_term(self, term, ctx):
        if term > self.current_term:
            self.set_term_and_vote(term, None, ctx)
            self.role = "follower"

    def start_election(self, ctx):
        self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
        self.role = "candidate"
        self.votes = {ctx.me}
        self.send_vote_requests(ctx)

    def on_request_vote(self, message, sender, ctx):
        if not self.is_up_to_date(message):
            ctx.send(sender, RequestVoteResponse(self.current_term, False))
            return
        self.observe_term(message.term, ctx)
        granted = message.term == self.current_term and self.voted_for in (None, sender)
        if granted:
            self.set_term_and_vote(self.current_term, sender, ctx)
            self.reset_election_timer(ctx)
        ctx.send(sender, RequestVoteResponse(self.current_term, granted))

    def on_request_vote_response(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if self.role == "candidate" and message.term == self.current_term and message.vote_granted:
            self.votes.add(sender)
            if len(self.votes) > (len(ctx.peers) + 1) / 2:
                self.become_leader(ctx)
