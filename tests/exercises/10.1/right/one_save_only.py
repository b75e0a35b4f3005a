"""Works out the new term and vote first, and writes them to the disk once, only if they change."""

from labsupport.lessons.l10_raft.raft import RequestVoteResponse, WithoutElections


class Elections(WithoutElections):
    def observe_term(self, term, ctx):
        if term > self.current_term:
            self.set_term_and_vote(term, None, ctx)
            self.role = "follower"

    def start_election(self, ctx):
        self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
        self.role, self.backers = "candidate", set()
        self.send_vote_requests(ctx)
        if not ctx.peers:
            self.become_leader(ctx)

    def on_request_vote(self, message, sender, ctx):
        later = message.term > self.current_term
        free = later or (message.term == self.current_term and self.voted_for in (None, sender))
        granted = bool(free and self.is_up_to_date(message))
        if not granted:
            self.observe_term(message.term, ctx)
        else:
            if (self.current_term, self.voted_for) != (message.term, sender):
                self.set_term_and_vote(message.term, sender, ctx)
            self.role = "follower"
            self.reset_election_timer(ctx)
        ctx.send(sender, RequestVoteResponse(self.current_term, granted))

    def on_request_vote_response(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if (self.role, self.current_term, True) == ("candidate", message.term, message.vote_granted):
            self.backers.add(sender)
            if len(self.backers) >= len(ctx.peers) / 2:
                self.become_leader(ctx)
