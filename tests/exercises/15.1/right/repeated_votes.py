"""Participants poll by repeating their votes, and a restarted coordinator collects the votes again.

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
        self.trips = ctx.load("trips", {})
        self.outcomes = ctx.load("outcomes", {})
        self.yes = {}
        self.requests = {}
        for txid in self.trips:
            if txid not in self.outcomes:
                self.collect(txid, ctx)

    def collect(self, txid, ctx):
        self.yes[txid] = set()
        for name, item in self.trips[txid].items():
            ctx.send(name, Prepare(txid, item))
        ctx.set_timer(txid, 0.2)

    def decide(self, txid, commit, ctx):
        if txid not in self.outcomes:
            self.outcomes[txid] = commit
            ctx.save(outcomes=self.outcomes)
        if txid in self.requests:
            ctx.reply(self.requests.pop(txid), BookResult(txid, self.outcomes[txid]))

    def on_book(self, message, sender, ctx):
        self.requests[message.txid] = message
        if message.txid in self.outcomes:
            self.decide(message.txid, False, ctx)
        elif message.txid not in self.trips:
            self.trips[message.txid] = dict(message.items)
            ctx.save(trips=self.trips)
            self.collect(message.txid, ctx)

    def on_vote(self, message, sender, ctx):
        txid = message.txid
        if txid in self.outcomes:
            ctx.send(sender, Decision(txid, self.outcomes[txid]))
        elif not message.yes:
            self.decide(txid, False, ctx)
        else:
            self.yes[txid].add(sender)
            if self.yes[txid] == set(self.trips[txid]):
                self.decide(txid, True, ctx)

    def on_timer(self, name, ctx):
        self.decide(name, False, ctx)


class Participant(Node):
    def on_start(self, ctx):
        self.records = ctx.load("records", {})
        ctx.set_timer("sweep", 0.5)

    def on_prepare(self, message, sender, ctx):
        if message.txid not in self.records:
            taken = [r["item"] for r in self.records.values() if r["state"] != "aborted"]
            state = "aborted" if message.item in taken else "prepared"
            self.records[message.txid] = {"item": message.item, "state": state}
            ctx.save(records=self.records)
        ctx.send(sender, Vote(message.txid, self.records[message.txid]["state"] != "aborted"))

    def on_decision(self, message, sender, ctx):
        self.records[message.txid]["state"] = "committed" if message.commit else "aborted"
        ctx.save(records=self.records)

    def on_timer(self, name, ctx):
        for txid, record in self.records.items():
            if record["state"] == "prepared":
                ctx.send("coordinator", Vote(txid, True))
        ctx.set_timer("sweep", 0.5)

    def on_get_state(self, message, sender, ctx):
        record = self.records.get(message.txid, {"state": "unknown"})
        ctx.reply(message, State(message.txid, record["state"]))
