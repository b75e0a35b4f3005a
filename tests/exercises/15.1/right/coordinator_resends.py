"""The coordinator logs each transaction's start, prepares one participant at a time, and resends its decision."""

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
        for txid, record in self.log.items():
            if record["commit"] is None:
                record["commit"] = False
                ctx.save(log=self.log)
            self.announce(txid, ctx)

    async def on_book(self, message, sender, ctx):
        txid = message.txid
        if txid not in self.log:
            self.log[txid] = {"commit": None, "pending": sorted(message.items)}
            ctx.save(log=self.log)
            self.log[txid]["commit"] = await self.collect_votes(message, ctx)
            ctx.save(log=self.log)
            self.announce(txid, ctx)
        while self.log[txid]["commit"] is None:
            await ctx.sleep(0.1)
        ctx.reply(message, BookResult(txid, self.log[txid]["commit"]))

    async def collect_votes(self, request, ctx):
        for name in sorted(request.items):
            try:
                vote = await ctx.rpc(name, Prepare(request.txid, request.items[name]), timeout_s=1.5)
            except TimeoutError:
                return False
            if not vote.yes:
                return False
        return True

    def announce(self, txid, ctx):
        for name in self.log[txid]["pending"]:
            ctx.spawn(self.deliver(txid, name, ctx))

    async def deliver(self, txid, name, ctx):
        record = self.log[txid]
        while name in record["pending"]:
            try:
                await ctx.rpc(name, Decision(txid, record["commit"]), timeout_s=2.0)
            except TimeoutError:
                continue
            record["pending"].remove(name)
            ctx.save(log=self.log)


class Participant(Node):
    def on_start(self, ctx):
        self.records = ctx.load("records", {})

    def on_prepare(self, message, sender, ctx):
        if message.txid not in self.records:
            taken = [item for state, item in self.records.values() if state != "aborted"]
            self.records[message.txid] = ["aborted" if message.item in taken else "prepared", message.item]
            ctx.save(records=self.records)
        ctx.reply(message, Vote(message.txid, self.records[message.txid][0] != "aborted"))

    def on_decision(self, message, sender, ctx):
        record = self.records.setdefault(message.txid, ["aborted", None])
        record[0] = "committed" if message.commit else "aborted"
        ctx.save(records=self.records)
        ctx.reply(message, Ack(message.txid))

    def on_get_state(self, message, sender, ctx):
        ctx.reply(message, State(message.txid, self.records.get(message.txid, ["unknown"])[0]))
