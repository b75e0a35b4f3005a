"""Waits anew whenever it enters a later term. Breaks "also if somebody asks for votes again and again in vain": each
vain request brings a new term, so nobody else ever becomes a candidate."""

from labsupport.lessons.l10_raft.raft import RequestVoteResponse, WithoutElections


class Elections(WithoutElections):
    def observe_term(self, term, ctx):
        if term <= self.current_term:
            return
        self.set_term_and_vote(term, None, ctx)
        self.role = "follower"
        self.reset_election_timer(ctx)

    def start_election(self, ctx):
        if self.role == "leader":
            return
        self.role = "candidate"
        self.supporters = []
        self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
        self.send_vote_requests(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if message.term < self.current_term:
            ctx.send(sender, RequestVoteResponse(self.current_term, False))
            return
        if self.voted_for is None and self.is_up_to_date(message):
            self.set_term_and_vote(self.current_term, sender, ctx)
        if self.voted_for == sender:
            self.reset_election_timer(ctx)
            ctx.send(sender, RequestVoteResponse(self.current_term, True))
        else:
            ctx.send(sender, RequestVoteResponse(self.current_term, False))

    def on_request_vote_response(self, message, sender, ctx):
        self.observe_term(message.term, ctx)
        if message.term < self.current_term or not message.vote_granted:
            return
        if self.role != "candidate" or sender in self.supporters:
            return
        self.supporters.append(sender)
        needed = (len(ctx.peers) + 1) // 2  # besides my own
        if len(self.supporters) == needed:
            self.become_leader(ctx)
