@message
class Reject:
    """Tell a proposer that an acceptor has refused its ballot."""

    promised_ballot: list


class Paxos(Member):
    """Agree on one value. After stage 1, you will also need to change supplied methods."""

    def on_start(self, ctx):
        """Initialize the acceptor and the proposer."""
        self.promised_ballot = [0, ""]
        self.accepted_proposal = []  # This becomes [ballot, value].
        self.highest_round = 0
        self.waiting = []  # These Propose requests have no reply yet.
        self.ballot = None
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
        self.highest_round = max(self.highest_round, self.promised_ballot[0]) + 1
        self.ballot = [self.highest_round, ctx.me]
        self.promises = {}  # This maps each acceptor to the proposal that it has reported.
        self.accepted_by = set()
        self.broadcast(Prepare(self.ballot), ctx)

    def on_prepare(self, message, sender, ctx):
        """Acceptor: handle phase 1."""
        ctx.send(sender, Promise(message.ballot, self.accepted_proposal))

    def on_promise(self, message, sender, ctx):
        """Proposer: collect the promises, and start phase 2."""
        if not self.waiting:
            return
        value = self.waiting[0].value
        self.promises[sender] = message.accepted
        if self.is_majority(self.promises, ctx):
            self.broadcast(Accept(self.ballot, value), ctx)

    def on_accept(self, message, sender, ctx):
        """Acceptor: handle phase 2."""
        ctx.send(sender, Accepted(message.ballot, message.value))

    def on_accepted(self, message, sender, ctx):
        """Learner: count the acceptances, and reply to the clients."""
        self.accepted_by.add(sender)
        if self.is_majority(self.accepted_by, ctx):
            self.chosen = message.value
            self.reply_to_clients(self.chosen, ctx)

    def on_timer(self, name, ctx):
        """Proposer: handle the expiry of a timer that you have set."""
        raise NotImplementedError("Stage 3: handle your timer")

    def on_reject(self, message, sender, ctx):
        """Proposer: note the round for the next retry. Retrying at once would start a duel."""
        self.highest_round = max(self.highest_round, message.promised_ballot[0])

    def is_majority(self, nodes, ctx):
        """Return whether `nodes` contains more than half of the cluster."""
        cluster_size = len(ctx.peers) + 1
        return len(nodes) > cluster_size / 2
