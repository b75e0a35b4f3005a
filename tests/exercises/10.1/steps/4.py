from labsupport.lessons.l10_raft.raft import RequestVoteResponse, WithoutElections


class Elections(WithoutElections):
    def observe_term(self, term, ctx):
        """Process the term of an incoming message.

        The two handlers below call this method. The supplied code calls it for all
        other messages, and it turns a candidate into a follower if another server wins.
        """
        if term > self.current_term:
            self.role = "follower"
            self.set_term_and_vote(term, None, ctx)

    def on_request_vote(self, message, sender, ctx):
        """Handle the request of the candidate `sender` for a vote in `message.term`.

        Respond with ctx.send(sender, RequestVoteResponse(term, vote_granted)).
        """
        self.observe_term(message.term, ctx)
        is_current = message.term == self.current_term
        can_vote = self.voted_for in (None, sender)
        vote_granted = is_current and can_vote and self.is_up_to_date(message)
        if vote_granted:
            self.set_term_and_vote(self.current_term, sender, ctx)
        ctx.send(sender, RequestVoteResponse(self.current_term, vote_granted))

    def start_election(self, ctx):
        """Start an election. Called when the timer of a follower or candidate expires."""
        self.role = "candidate"
        self.votes = {ctx.me}
        self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
        self.send_vote_requests(ctx)  # This sends a RequestVote to all other servers.

    def on_request_vote_response(self, message, sender, ctx):
        """Handle a response, which has the fields `term` and `vote_granted`."""
        self.observe_term(message.term, ctx)
        if message.term != self.current_term:
            return
        if message.vote_granted:
            # A set counts each voter once, even if its response is duplicated.
            self.votes.add(sender)
            cluster_size = len(ctx.peers) + 1
            if len(self.votes) > cluster_size / 2:
                self.become_leader(ctx)
