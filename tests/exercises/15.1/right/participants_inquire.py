"""Participants inquire, and the coordinator stays silent while it collects votes.

This answer is model-written from the notebook alone.
"""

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
    def on_start(self, ctx):
        self.log = ctx.load("log", {})
        self.open = {}

    def decide(self, txid, commit, ctx):
        self.log[txid] = commit
        ctx.save(log=self.log)
        if txid in self.open:
            request, _ = self.open.pop(txid)
            for name in request.items:
                ctx.send(name, Decision(txid, commit))
            ctx.reply(request, BookResult(txid, commit))

    def on_book(self, message, sender, ctx):
        txid = message.txid
        if txid in self.log:
            ctx.reply(message, BookResult(txid, self.log[txid]))
        elif txid in self.open:
            self.open[txid][0] = message
        else:
            self.open[txid] = [message, set()]
            for name, item in message.items.items():
                ctx.send(name, Prepare(txid, item))
            ctx.set_timer(txid, 1.0)

    def on_vote(self, message, sender, ctx):
        if message.txid not in self.open:
            return
        request, votes = self.open[message.txid]
        if not message.yes:
            self.decide(message.txid, False, ctx)
            return
        votes.add(sender)
        if len(votes) == len(request.items):
            self.decide(message.txid, True, ctx)

    def on_inquiry(self, message, sender, ctx):
        if message.txid in self.open:
            return
        if message.txid not in self.log:
            self.decide(message.txid, False, ctx)
        ctx.send(sender, Decision(message.txid, self.log[message.txid]))

    def on_timer(self, name, ctx):
        if name in self.open:
            self.decide(name, False, ctx)


class Participant(Node):
    def on_start(self, ctx):
        self.states = ctx.load("states", {})
        self.locks = ctx.load("locks", {})
        for txid, state in self.states.items():
            if state == "prepared":
                ctx.set_timer(txid, 0.5)

    def on_prepare(self, message, sender, ctx):
        txid = message.txid
        if txid not in self.states:
            if message.item in self.locks:
                self.states[txid] = "aborted"
            else:
                self.states[txid] = "prepared"
                self.locks[message.item] = txid
                ctx.set_timer(txid, 0.5)
            ctx.save(states=self.states, locks=self.locks)
        ctx.send(sender, Vote(txid, self.states[txid] != "aborted"))

    def on_decision(self, message, sender, ctx):
        txid = message.txid
        self.states[txid] = "committed" if message.commit else "aborted"
        if not message.commit:
            self.locks = {item: owner for item, owner in self.locks.items() if owner != txid}
        ctx.save(locks=self.locks, states=self.states)

    def on_timer(self, name, ctx):
        if self.states[name] == "prepared":
            ctx.send("coordinator", Inquiry(name))
            ctx.set_timer(name, 0.5)

    def on_get_state(self, message, sender, ctx):
        ctx.reply(message, State(message.txid, self.states.get(message.txid, "unknown")))
