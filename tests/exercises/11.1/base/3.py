"""The code that several wrong answers to 11.1 share. Each adds its own mistake with `edited_answer`."""

from labsupport import message
from labsupport.lessons.l11_paxos_zab.nodes import Member


@message
class Prepare:
    ballot: list


@message
class Promise:
    ballot: list
    accepted: list  # This is [ballot, value] for the last accepted proposal, or [] if none.


@message
class Accept:
    ballot: list
    value: str


@message
class Accepted:
    ballot: list
    value: str


@message
class Reject:
    promised_ballot: list


class Paxos(Member):
    def on_start(self, ctx):
        """Load the persistent state, and initialize `self.waiting`."""
        self.promised_ballot = ctx.load("promised_ballot", [0, ""])
        self.accepted_proposal = ctx.load("accepted_proposal", [])
        self.waiting = []
        self.ballot = None
        self.highest_round = 0  # This is the highest round that a rejection has reported.
        self.chosen = None

    def on_propose(self, message, sender, ctx):
        """Proposer: handle a client's request to have `message.value` chosen."""
        self.waiting.append(message)
        if self.chosen is not None:
            self.reply_to_clients(self.chosen, ctx)
        elif len(self.waiting) == 1:  # Later clients join the running attempt.
            self.start_ballot(ctx)

    def start_ballot(self, ctx):
        """Proposer: start phase 1 with a ballot that has never been used."""
        round_number = max(self.promised_ballot[0], self.highest_round) + 1
        self.ballot = [round_number, ctx.me]
        # Saving the ballot as a promise prevents its reuse after a restart.
        self.promised_ballot = self.ballot
        ctx.save(promised_ballot=self.promised_ballot)
        self.promises = {}
        self.accepted_by = set()
        self.in_phase_2 = False
        self.broadcast(Prepare(self.ballot), ctx)
        # The random delay keeps dueling proposers from preempting each other forever.
        ctx.set_timer("retry", ctx.random.uniform(0.2, 0.8))

    def on_timer(self, name, ctx):
        """Proposer: handle the expiry of a timer that you have set."""
        if self.waiting:
            self.start_ballot(ctx)

    def on_prepare(self, message, sender, ctx):
        """Acceptor: handle phase 1."""
        # An equal ballot is allowed because a proposer has already promised its own ballot.
        if message.ballot >= self.promised_ballot:
            self.promised_ballot = message.ballot
            ctx.save(promised_ballot=self.promised_ballot)
            ctx.send(sender, Promise(message.ballot, self.accepted_proposal))
        else:
            ctx.send(sender, Reject(self.promised_ballot))

    def on_reject(self, message, sender, ctx):
        """Proposer: note the round for the next retry. Retrying at once would start a duel."""
        self.highest_round = max(self.highest_round, message.promised_ballot[0])

    def on_promise(self, message, sender, ctx):
        """Proposer: collect the promises, and start phase 2."""
        if not self.waiting or message.ballot != self.ballot or self.in_phase_2:
            return
        self.promises[sender] = message.accepted
        if self.is_majority(self.promises, ctx):
            proposals = [proposal for proposal in self.promises.values() if proposal]
            if proposals:
                _, value = max(proposals)  # Proposals are ordered by their ballots.
            else:
                value = self.waiting[0].value
            self.in_phase_2 = True
            self.broadcast(Accept(self.ballot, value), ctx)

    def is_majority(self, nodes, ctx):
        """Return whether `nodes` contains more than half of the cluster."""
        cluster_size = len(ctx.peers) + 1
        return len(nodes) > cluster_size / 2

    def on_accept(self, message, sender, ctx):
        """Acceptor: handle phase 2."""
        if message.ballot >= self.promised_ballot:
            self.promised_ballot = message.ballot
            self.accepted_proposal = [message.ballot, message.value]
            ctx.save(promised_ballot=self.promised_ballot, accepted_proposal=self.accepted_proposal)
            ctx.send(sender, Accepted(message.ballot, message.value))
        else:
            ctx.send(sender, Reject(self.promised_ballot))

    def on_accepted(self, message, sender, ctx):
        """Learner: count the acceptances, and reply to the clients."""
        if message.ballot == self.ballot:
            self.accepted_by.add(sender)
            if self.is_majority(self.accepted_by, ctx):
                self.chosen = message.value
                self.reply_to_clients(self.chosen, ctx)
