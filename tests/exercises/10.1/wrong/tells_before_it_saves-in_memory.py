"""Sets `self.voted_for` itself instead of calling `set_term_and_vote`. Breaks "no term ever has two leaders" when the
node crashes after its vote and is asked by another candidate of the same term."""

from labsupport.lessons.l10_raft.raft import RequestVoteResponse, WithoutElections


class Elections(WithoutElections):
    def observe_term(self, term, ctx):
        if term > self.current_term:
            self.role = "follower"
            self.set_term_and_vote(term, None, ctx)

    def start_election(self, ctx):
        self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
        self.role = "candidate"
        self.yes = dict.fromkeys(ctx.peers, False)
        self.send_vote_requests(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        granted = self.voted_for in (None, sender) and self.current_term == message.term and self.is_up_to_date(message)
        if granted:
            self.voted_for = sender
            self.reset_election_timer(ctx)
        ctx.send(sender, RequestVoteResponse(self.current_term, granted))

    def on_request_vote_response(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if self.role != "candidate" or message.term != self.current_term:
            return
        self.yes[sender] = self.yes[sender] or message.vote_granted
        if 1 + sum(self.yes.values()) > (1 + len(ctx.peers)) // 2:
            self.become_leader(ctx)
