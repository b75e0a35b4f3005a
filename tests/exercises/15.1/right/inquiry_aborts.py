"""An inquiry during the vote makes the coordinator decide abort, and participants forget their aborts."""

from labsupport import Node, message


@message
class Book:
    txid: str
    items: dict  # This maps each participant to an item, such as {"hotel": "room 7"}.


@message
class BookResult:
    txid: str
    committed: bool


@message
class Prepare:
    txid: str
    item: str


@message
class Vote:
    txid: str
    yes: bool


@message
class Decision:
    txid: str
    commit: bool


@message
class Inquiry:
    txid: str


@message
class Ack:
    txid: str


@message
class GetState:
    txid: str


@message
class State:
    txid: str
    state: str  # This is "unknown", "prepared", "committed" or "aborted".


class Coordinator(Node):
    """Decide the outcome of each transaction, and make it known despite crashes."""

    def on_start(self, ctx):
        self.decisions = ctx.load("decisions", {})
        self.requests = {}  # This holds the latest Book request of each undecided transaction.
        self.yes_votes = {}

    def on_book(self, message, sender, ctx):
        txid = message.txid
        if txid in self.decisions:
            ctx.reply(message, BookResult(txid, self.decisions[txid]))
            return
        if txid not in self.requests:
            self.yes_votes[txid] = set()
            ctx.set_timer(txid, 2.0)
        self.requests[txid] = message
        for participant, item in message.items.items():
            ctx.send(participant, Prepare(txid, item))

    def on_vote(self, message, sender, ctx):
        txid = message.txid
        if txid not in self.requests:
            return
        if not message.yes:
            self.decide(txid, False, ctx)
            return
        self.yes_votes[txid].add(sender)
        if self.yes_votes[txid] == set(self.requests[txid].items):
            self.decide(txid, True, ctx)

    def on_inquiry(self, message, sender, ctx):
        self.decide(message.txid, False, ctx)
        ctx.send(sender, Decision(message.txid, self.decisions[message.txid]))

    def on_timer(self, name, ctx):
        self.decide(name, False, ctx)

    def decide(self, txid, commit, ctx):
        """Save and announce a decision, unless the transaction already has one."""
        if txid in self.decisions:
            return
        self.decisions[txid] = commit
        ctx.save(decisions=self.decisions)
        if txid in self.requests:
            request = self.requests.pop(txid)
            del self.yes_votes[txid]
            for participant in request.items:
                ctx.send(participant, Decision(txid, commit))
            ctx.reply(request, BookResult(txid, commit))


class Participant(Node):
    """Lock items, vote, and apply the coordinator's decisions."""

    def on_start(self, ctx):
        self.states = ctx.load("states", {})
        self.locks = ctx.load("locks", {})  # This maps each taken item to its transaction.
        for txid in self.states:
            self.on_timer(txid, ctx)

    def on_prepare(self, message, sender, ctx):
        txid = message.txid
        if txid not in self.states:
            holder = self.locks.setdefault(message.item, txid)
            self.states[txid] = "prepared" if holder == txid else "aborted"
            ctx.save(states=self.states, locks=self.locks)
            ctx.set_timer(txid, 0.5)
        ctx.send(sender, Vote(txid, self.states[txid] != "aborted"))

    def on_decision(self, message, sender, ctx):
        txid = message.txid
        self.states[txid] = "committed" if message.commit else "aborted"
        if not message.commit:
            self.locks = {item: holder for item, holder in self.locks.items() if holder != txid}
            del self.states[txid]
        ctx.save(states=self.states, locks=self.locks)

    def on_timer(self, name, ctx):
        if self.states.get(name) == "prepared":
            ctx.send("coordinator", Inquiry(name))
            ctx.set_timer(name, 0.5)

    def on_get_state(self, message, sender, ctx):
        ctx.reply(message, State(message.txid, self.states.get(message.txid, "unknown")))
