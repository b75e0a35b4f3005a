"""Milestone 17.1 only: there is no log, no disk and no client."""

from labsupport import Node
from labsupport.lessons.l17_raft_project.contract import (
    AppendEntries,
    AppendEntriesResponse,
    RequestVote,
    RequestVoteResponse,
)


class RaftNode(Node):
    initial_members = None

    def on_start(self, ctx):
        self.others = [name for name in self.initial_members or ctx.peers if name != ctx.me]
        self.term = 0
        self.vote = None
        self.role = "follower"
        self.restart_timer(ctx)

    def restart_timer(self, ctx):
        ctx.set_timer("timer", 0.02 if self.role == "leader" else ctx.random.uniform(0.15, 1.0))

    def see(self, term, ctx):
        if term > self.term:
            self.term = term
            self.vote = None
            self.role = "follower"
            self.restart_timer(ctx)

    def on_timer(self, name, ctx):
        if self.role == "leader":
            request = AppendEntries(self.term, 0, 0, [], 0)
        else:
            self.term += 1
            self.vote = ctx.me
            self.role = "candidate"
            self.voters = {ctx.me}
            request = RequestVote(self.term, 0, 0)
        for other in self.others:
            ctx.send(other, request)
        self.restart_timer(ctx)

    def on_request_vote(self, message, sender, ctx):
        self.see(message.term, ctx)
        if message.term == self.term and self.vote is None:
            self.vote = sender
        ctx.reply(message, RequestVoteResponse(self.term, message.term == self.term and self.vote == sender))

    def on_request_vote_response(self, message, sender, ctx):
        self.see(message.term, ctx)
        if self.role == "candidate" and message.term == self.term and message.vote_granted:
            self.voters.add(sender)
            if 2 * len(self.voters) > len(self.others) + 1:
                self.role = "leader"
                self.on_timer("timer", ctx)

    def on_append_entries(self, message, sender, ctx):
        self.see(message.term, ctx)
        if message.term == self.term:
            self.role = "follower"
            self.restart_timer(ctx)
        ctx.reply(message, AppendEntriesResponse(self.term, message.term == self.term, None, 0))

    def on_append_entries_response(self, message, sender, ctx):
        self.see(message.term, ctx)
