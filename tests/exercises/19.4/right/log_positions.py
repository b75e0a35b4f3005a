"""A branch logs all incoming transfers, and a snapshot is a pair of positions in each log.

This answer is model-written, with knowledge of the check.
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
        self.paid = 0
        self.logs = {peer: [] for peer in ctx.peers}
        self.cuts = {}

    def on_pay(self, message, sender, ctx):
        self.paid += message.amount
        ctx.send(message.to, Transfer(message.amount))

    def on_transfer(self, message, sender, ctx):
        self.logs[sender].append(message.amount)

    def on_take_snapshot(self, message, sender, ctx):
        if message.snapshot_id not in self.cuts:
            balance = 1000 - self.paid + sum(map(sum, self.logs.values()))
            self.cuts[message.snapshot_id] = (balance, {peer: len(log) for peer, log in self.logs.items()}, {})
            for peer in ctx.peers:
                ctx.send(peer, Marker(message.snapshot_id))

    def on_marker(self, message, sender, ctx):
        self.on_take_snapshot(message, sender, ctx)
        balance, starts, channels = self.cuts[message.snapshot_id]
        channels[sender] = self.logs[sender][starts[sender] :]
        if len(channels) == len(ctx.peers):
            ctx.send("office", Report(message.snapshot_id, balance, {p: c for p, c in channels.items() if c}))
