"""Counts down the votes that are missing, and strikes each voter off a list so that it counts once."""

from labsupport.lessons.l10_raft.raft import RequestVoteResponse, WithoutElections


class Elections(WithoutElections):
    def observe_term(self, term, ctx):
        if term > self.current_term:
            self.set_term_and_vote(term, None, ctx)
            self.role = "follower"

    def start_election(self, ctx):
        self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
        self.role = "candidate"
        self.not_yet = list(ctx.peers)
        self.missing = (len(ctx.peers) + 1) // 2
        if self.missing:
            self.send_vote_requests(ctx)
        else:
            self.become_leader(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        granted = message.term == self.current_term and self.voted_for in (None, sender) and self.is_up_to_date(message)
        if granted:
            self.set_term_and_vote(self.current_term, sender, ctx)
            self.reset_election_timer(ctx)
        ctx.send(sender, RequestVoteResponse(self.current_term, granted))

    def on_request_vote_response(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if self.role != "candidate" or message.term != self.current_term:
            return
        if message.vote_granted and sender in self.not_yet:
            self.not_yet.remove(sender)
            self.missing -= 1
            if self.missing == 0:
                self.become_leader(ctx)
