"""A participant in doubt also asks its peers, and a peer that has not voted aborts."""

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
    others: list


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
        self.outcomes, self.open = ctx.load("outcomes", {}), {}

    def on_book(self, message, sender, ctx):
        txid = message.txid
        if txid in self.outcomes:
            return ctx.reply(message, BookResult(txid, self.outcomes[txid]))
        if txid not in self.open:
            self.open[txid] = ([], set(message.items))
            ctx.set_timer(txid, 1.0)
            for name, item in message.items.items():
                ctx.send(name, Prepare(txid, item, sorted(set(message.items) - {name})))
        self.open[txid][0].append(message)

    def decide(self, txid, commit, ctx):
        self.outcomes[txid] = commit
        ctx.save(outcomes=self.outcomes)
        ctx.cancel_timer(txid)
        requests, _ = self.open.pop(txid, ([], None))
        for request in requests:
            ctx.reply(request, BookResult(txid, commit))
        for name in requests[0].items if requests else ():
            ctx.send(name, Decision(txid, commit))

    def on_vote(self, message, sender, ctx):
        if message.txid not in self.open:
            return self.on_inquiry(message, sender, ctx)
        missing = self.open[message.txid][1]
        missing.discard(sender)
        if not message.yes or not missing:
            self.decide(message.txid, message.yes, ctx)

    def on_inquiry(self, message, sender, ctx):
        if message.txid not in self.open:
            if message.txid not in self.outcomes:
                self.decide(message.txid, False, ctx)
            ctx.send(sender, Decision(message.txid, self.outcomes[message.txid]))

    def on_timer(self, name, ctx):
        self.decide(name, False, ctx)


class Participant(Node):
    def on_start(self, ctx):
        self.rows = ctx.load("rows", {})
        for txid in self.rows:
            self.on_timer(txid, ctx)

    def record(self, txid, ctx, **fields):
        self.rows.setdefault(txid, {}).update(fields)
        ctx.save(rows=self.rows)

    def on_timer(self, txid, ctx):
        if self.rows[txid]["state"] == "prepared":
            for other in ["coordinator", *self.rows[txid]["others"]]:
                ctx.send(other, Inquiry(txid))
            ctx.set_timer(txid, 0.5)

    def on_inquiry(self, m, sender, ctx):
        if m.txid not in self.rows:
            self.record(m.txid, ctx, state="aborted")
        if self.rows[m.txid]["state"] != "prepared":
            ctx.send(sender, Decision(m.txid, self.rows[m.txid]["state"] == "committed"))

    def on_prepare(self, m, sender, ctx):
        if m.txid not in self.rows:
            taken = any(row["state"] != "aborted" and row["item"] == m.item for row in self.rows.values())
            self.record(m.txid, ctx, state="aborted" if taken else "prepared", item=m.item, others=m.others)
            ctx.set_timer(m.txid, 0.5)
        ctx.send(sender, Vote(m.txid, self.rows[m.txid]["state"] != "aborted"))

    def on_decision(self, m, sender, ctx):
        self.record(m.txid, ctx, state="committed" if m.commit else "aborted")

    def on_get_state(self, m, sender, ctx):
        ctx.reply(m, State(m.txid, self.rows.get(m.txid, {"state": "unknown"})["state"]))
