"""The coordinator logs the start and resends its decision until it is acknowledged.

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
        self.votes = {}
        self.clients = {}
        self.rounds = {}
        for record in self.log.values():
            if record["commit"] is None:
                record["commit"] = False
        ctx.save(log=self.log)
        self.unacked = {txid: set(record["items"]) for txid, record in self.log.items()}
        for txid in self.log:
            self.on_timer(txid, ctx)

    def on_book(self, message, sender, ctx):
        txid = message.txid
        if txid in self.log and self.log[txid]["commit"] is not None:
            ctx.reply(message, BookResult(txid, self.log[txid]["commit"]))
            return
        self.clients.setdefault(txid, []).append(message)
        if txid not in self.log:
            self.log[txid] = {"items": dict(message.items), "commit": None}
            ctx.save(log=self.log)
            self.votes[txid] = {}
            self.rounds[txid] = 0
            self.unacked[txid] = set(message.items)
            self.on_timer(txid, ctx)

    def decide(self, txid, commit, ctx):
        self.log[txid]["commit"] = commit
        ctx.save(log=self.log)
        for request in self.clients.pop(txid, []):
            ctx.reply(request, BookResult(txid, commit))
        self.on_timer(txid, ctx)

    def on_vote(self, message, sender, ctx):
        record = self.log[message.txid]
        if record["commit"] is None:
            votes = self.votes[message.txid]
            votes[sender] = message.yes
            if len(votes) == len(record["items"]):
                self.decide(message.txid, all(votes.values()), ctx)

    def on_ack(self, message, sender, ctx):
        self.unacked[message.txid].discard(sender)

    def on_timer(self, name, ctx):
        record = self.log[name]
        if record["commit"] is None:
            self.rounds[name] += 1
            if self.rounds[name] > 3:
                self.decide(name, False, ctx)
                return
            for node, item in record["items"].items():
                if node not in self.votes[name]:
                    ctx.send(node, Prepare(name, item))
            ctx.set_timer(name, 0.6)
        elif self.unacked[name]:
            for node in sorted(self.unacked[name]):
                ctx.send(node, Decision(name, record["commit"]))
            ctx.set_timer(name, 1.0)


class Participant(Node):
    def on_start(self, ctx):
        self.records = ctx.load("records", {})

    def on_prepare(self, message, sender, ctx):
        if message.txid not in self.records:
            is_taken = any(item == message.item and state != "aborted" for state, item in self.records.values())
            self.records[message.txid] = ["aborted" if is_taken else "prepared", message.item]
            ctx.save(records=self.records)
        ctx.reply(message, Vote(message.txid, self.records[message.txid][0] != "aborted"))

    def on_decision(self, message, sender, ctx):
        record = self.records.setdefault(message.txid, ["aborted", None])
        record[0] = "committed" if message.commit else "aborted"
        ctx.save(records=self.records)
        ctx.reply(message, Ack(message.txid))

    def on_get_state(self, message, sender, ctx):
        ctx.reply(message, State(message.txid, self.records.get(message.txid, ["unknown"])[0]))
