"""Counts every answer as a vote, also the refusals. Breaks "Whoever has the votes of a majority": two candidates of
one term refuse each other, and both lead."""

from labsupport.lessons.l10_raft.raft import RequestVoteResponse, WithoutElections


class Elections(WithoutElections):
    def observe_term(self, term, ctx):
        if term > self.current_term:
            self.set_term_and_vote(term, None, ctx)
            self.role = "follower"

    def start_election(self, ctx):
        if self.role != "leader":
            self.role = "candidate"
            self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
            self.granted_by = set()
            self.send_vote_requests(ctx)
            self.count_vote(ctx.me, ctx)

    def count_vote(self, voter, ctx):
        self.granted_by.add(voter)
        if 2 * len(self.granted_by) > len(ctx.peers) + 1:
            self.become_leader(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        current = message.term == self.current_term
        free = self.voted_for is None or self.voted_for == sender
        if current and free and self.is_up_to_date(message):
            if self.voted_for is None:
                self.set_term_and_vote(self.current_term, sender, ctx)
            self.reset_election_timer(ctx)
            answer = RequestVoteResponse(self.current_term, True)
        else:
            answer = RequestVoteResponse(self.current_term, False)
        ctx.send(sender, answer)

    def on_request_vote_response(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if message.term == self.current_term and self.role == "candidate":
            self.count_vote(sender, ctx)
