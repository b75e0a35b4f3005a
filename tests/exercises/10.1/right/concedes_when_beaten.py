"""Tallies yes and no; a candidate that can no longer win is a follower again, and keeps its vote."""

from labsupport.lessons.l10_raft.raft import RequestVoteResponse, WithoutElections


class Elections(WithoutElections):
    def observe_term(self, term, ctx):
        if term > self.current_term:
            self.set_term_and_vote(term, None, ctx)
            self.role = "follower"

    def start_election(self, ctx):
        self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
        self.role = "candidate"
        self.tally = {ctx.me: True}
        self.send_vote_requests(ctx)
        self.judge_tally(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        granted = message.term == self.current_term and self.voted_for in (None, sender) and self.is_up_to_date(message)
        if granted:
            self.set_term_and_vote(self.current_term, sender, ctx)
            self.reset_election_timer(ctx)
        ctx.send(sender, RequestVoteResponse(self.current_term, granted))

    def on_request_vote_response(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if self.role == "candidate" and message.term == self.current_term:
            self.tally[sender] = self.tally.get(sender, False) or message.vote_granted
            self.judge_tally(ctx)

    def judge_tally(self, ctx):
        size = len(ctx.peers) + 1
        yes = sum(self.tally.values())
        if yes > size / 2:
            self.become_leader(ctx)
        elif yes + size - len(self.tally) <= size / 2:
            self.role = "follower"
