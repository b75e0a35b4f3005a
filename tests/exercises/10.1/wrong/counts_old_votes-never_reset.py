"""Begins a candidacy with the votes of the last one. Breaks "no term ever has two leaders": one vote each from two
terms is taken for a majority in the second."""

from labsupport.lessons.l10_raft.raft import RequestVoteResponse, WithoutElections


class Elections(WithoutElections):
    def on_start(self, ctx):
        self.votes = set()
        super().on_start(ctx)

    def observe_term(self, term, ctx):
        if term > self.current_term:
            self.role = "follower"
            self.set_term_and_vote(term, None, ctx)

    def start_election(self, ctx):
        self.role = "candidate"
        self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
        self.votes.add(ctx.me)
        self.send_vote_requests(ctx)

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
            self.votes.add(sender)
            if len(self.votes) > (len(ctx.peers) + 1) / 2:
                self.become_leader(ctx)
