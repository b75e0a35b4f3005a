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
        vote_granted = self.voted_for in (None, sender)
        if vote_granted:
            self.set_term_and_vote(self.current_term, sender, ctx)
        ctx.send(sender, RequestVoteResponse(self.current_term, vote_granted))

    def start_election(self, ctx):
        """Start an election. Called when the timer of a follower or candidate expires."""
        raise NotImplementedError("Stage 3: become a candidate in a new term")
        self.send_vote_requests(ctx)  # This sends a RequestVote to all other servers.

    def on_request_vote_response(self, message, sender, ctx):
        """Handle a response, which has the fields `term` and `vote_granted`."""
        self.observe_term(message.term, ctx)
        raise NotImplementedError("Stage 4: count the vote")
