"""Files each vote under its term, and counts only the present term's."""

from collections import defaultdict

from labsupport.lessons.l10_raft.raft import RequestVoteResponse, WithoutElections


class Elections(WithoutElections):
    def on_start(self, ctx):
        self.ballots = defaultdict(set)
        super().on_start(ctx)

    def observe_term(self, term, ctx):
        if term > self.current_term:
            self.set_term_and_vote(term, None, ctx)
            self.role = "follower"

    def start_election(self, ctx):
        self.role = "candidate"
        self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
        self.send_vote_requests(ctx)
        self.file_ballot(self.current_term, ctx.me, ctx)

    def on_request_vote(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        taken = self.voted_for is not None and self.voted_for != sender
        if message.term < self.current_term or taken or not self.is_up_to_date(message):
            ctx.send(sender, RequestVoteResponse(self.current_term, False))
            return
        self.set_term_and_vote(message.term, sender, ctx)
        ctx.send(sender, RequestVoteResponse(self.current_term, True))
        self.reset_election_timer(ctx)

    def on_request_vote_response(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if message.vote_granted:
            self.file_ballot(message.term, sender, ctx)

    def file_ballot(self, term, voter, ctx):
        self.ballots[term].add(voter)
        if self.role == "candidate" and len(self.ballots[self.current_term]) >= (len(ctx.peers) + 1) // 2 + 1:
            self.become_leader(ctx)
