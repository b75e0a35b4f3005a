"""The coordinator never announces a decision, and participants fetch it with `ctx.rpc`.

This answer is model-written.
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
        self.waiting = {}

    def decide(self, txid, commit, ctx):
        if ctx.load(f"decision_{txid}", None) is None:
            ctx.save(**{f"decision_{txid}": commit})
        return ctx.load(f"decision_{txid}", None)

    async def on_book(self, message, sender, ctx):
        txid = message.txid
        decision = ctx.load(f"decision_{txid}", None)
        if decision is not None:
            ctx.reply(message, BookResult(txid, decision))
            return
        is_running = txid in self.waiting
        self.waiting[txid] = message
        if is_running:
            return
        commit = True
        for name in sorted(message.items):
            try:
                vote = await ctx.rpc(name, Prepare(txid, message.items[name]), timeout_s=2)
                commit = vote.yes
            except TimeoutError:
                commit = False
            if not commit:
                break
        commit = self.decide(txid, commit, ctx)
        ctx.reply(self.waiting.pop(txid), BookResult(txid, commit))

    def on_inquiry(self, message, sender, ctx):
        ctx.reply(message, Decision(message.txid, self.decide(message.txid, False, ctx)))


class Participant(Node):
    def on_start(self, ctx):
        self.held = ctx.load("held", {})
        self.done = ctx.load("done", {})
        for txid in self.held:
            ctx.spawn(self.terminate(txid, ctx))

    async def terminate(self, txid, ctx):
        await ctx.sleep(2)
        while txid not in self.done:
            try:
                decision = await ctx.rpc("coordinator", Inquiry(txid), timeout_s=1)
            except TimeoutError:
                continue
            self.on_decision(decision, "coordinator", ctx)

    def on_prepare(self, message, sender, ctx):
        txid = message.txid
        if txid not in self.held and txid not in self.done:
            if message.item in self.held.values():
                self.done[txid] = "aborted"
            else:
                self.held[txid] = message.item
                ctx.spawn(self.terminate(txid, ctx))
            ctx.save(held=self.held, done=self.done)
        ctx.reply(message, Vote(txid, txid in self.held))

    def on_decision(self, message, sender, ctx):
        self.done[message.txid] = "committed" if message.commit else "aborted"
        if not message.commit:
            self.held.pop(message.txid, None)
        ctx.save(held=self.held, done=self.done)

    def on_get_state(self, message, sender, ctx):
        state = "prepared" if message.txid in self.held else "unknown"
        ctx.reply(message, State(message.txid, self.done.get(message.txid, state)))
