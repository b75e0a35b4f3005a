"""Break requirement 2: a branch abandons the snapshot when a channel stalls for over 30 seconds.

This answer is model-written, without knowledge of the check.
"""

from labsupport import Node, message


@message
class Pay:
    to: str
    amount: int


@message
class Transfer:
    amount: int


@message
class TakeSnapshot:
    snapshot_id: str


@message
class Marker:
    snapshot_id: str


@message
class Report:
    snapshot_id: str
    balance: int
    in_flight: dict  # This maps a peer to the amounts on its channel to this branch: {"n2": [20, 7]}.


class Branch(Node):
    def on_start(self, ctx):
        self.balance = 1000
        self.seen = []
        self.active = {}

    def on_pay(self, message, sender, ctx):
        self.balance -= message.amount
        ctx.send(message.to, Transfer(message.amount))

    def on_transfer(self, message, sender, ctx):
        self.balance += message.amount
        for _, waiting, flight in self.active.values():
            if sender in waiting:
                flight[sender].append(message.amount)

    def on_take_snapshot(self, message, sender, ctx):
        name = message.snapshot_id
        if name in self.seen:
            return
        self.seen.append(name)
        ctx.set_timer(name, 30)
        self.active[name] = (self.balance, set(ctx.peers), {peer: [] for peer in ctx.peers})
        for peer in ctx.peers:
            ctx.send(peer, Marker(name))

    def on_timer(self, name, ctx):
        self.active.pop(name, None)

    def on_marker(self, message, sender, ctx):
        self.on_take_snapshot(message, sender, ctx)
        name = message.snapshot_id
        if name not in self.active:
            return
        balance, waiting, flight = self.active[name]
        waiting.discard(sender)
        if not waiting:
            del self.active[name]
            ctx.send("office", Report(name, balance, flight))
