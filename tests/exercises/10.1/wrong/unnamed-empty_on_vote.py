"""Does not respond to a candidate that it denies. An empty method `on_vote` does not make it pass."""

from labsupport.lessons.l10_raft.raft import RequestVoteResponse, WithoutElections


class Elections(WithoutElections):
    def on_start(self, ctx):
        self.supporters = {}
        super().on_start(ctx)

    def observe_term(self, term, ctx):
        if term <= self.current_term:
            return
        self.set_term_and_vote(term, None, ctx)
        self.role = "follower"

    def start_election(self, ctx):
        self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
        self.role = "candidate"
        self.supporters[self.current_term] = []
        self.send_vote_requests(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if message.term < self.current_term or not self.is_up_to_date(message):
            return
        if self.voted_for is None:
            self.set_term_and_vote(self.current_term, sender, ctx)
        if self.voted_for == sender:
            self.reset_election_timer(ctx)
            ctx.reply(message, RequestVoteResponse(message.term, True))

    def on_request_vote_response(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if self.role != "candidate" or not message.vote_granted:
            return
        voters = self.supporters.get(message.term, [])
        if sender not in voters:
            voters.append(sender)
        if message.term == self.current_term and len(voters) >= (len(ctx.peers) + 1) // 2:
            self.become_leader(ctx)

    def on_vote(self, message, sender, ctx):
        pass
