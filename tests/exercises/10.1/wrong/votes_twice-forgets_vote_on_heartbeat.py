"""A follower clears its vote when it receives a heartbeat in its own term, and can then vote again."""

import logging
from dataclasses import dataclass, field

from labsupport.lessons.l10_raft.raft import RequestVoteResponse, WithoutElections

logger = logging.getLogger("raft")


@dataclass
class Tally:
    needed: int
    voters: set = field(default_factory=set)

    def count(self, voter: str) -> bool:
        self.voters.add(voter)
        return len(self.voters) >= self.needed


class Elections(WithoutElections):
    def observe_term(self, term: int, ctx) -> None:
        if term > self.current_term or (term == self.current_term and self.role != "leader"):
            logger.info("%s steps down to term %d", ctx.me, term)
            self.set_term_and_vote(term, None, ctx)
            self.role = "follower"

    def start_election(self, ctx) -> None:
        self.role = "candidate"
        self.set_term_and_vote(self.current_term + 1, ctx.me, ctx)
        self._tally = Tally(needed=(len(ctx.peers) + 1) // 2 + 1)
        if self._tally.count(ctx.me):
            self.become_leader(ctx)
        else:
            self.send_vote_requests(ctx)

    def on_request_vote(self, message, sender: str, ctx) -> None:
        if message.term > self.current_term:
            self.observe_term(message.term, ctx)
        granted = message.term == self.current_term and self.voted_for in (None, sender) and self.is_up_to_date(message)
        if granted:
            self.set_term_and_vote(self.current_term, sender, ctx)
            self.reset_election_timer(ctx)
        ctx.send(sender, RequestVoteResponse(self.current_term, granted))

    def on_request_vote_response(self, message, sender: str, ctx) -> None:
        if message.term > self.current_term:
            self.observe_term(message.term, ctx)
        if self.role != "candidate" or message.term != self.current_term:
            return
        if message.vote_granted and self._tally.count(sender):
            self.become_leader(ctx)
