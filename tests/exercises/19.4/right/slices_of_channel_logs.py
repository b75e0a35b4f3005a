"""Log every channel, and report the slice between the recording and the marker."""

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
        self.logs = {peer: [] for peer in ctx.peers}
        self.snapshots = {}

    def on_pay(self, message, sender, ctx):
        self.balance -= message.amount
        ctx.send(message.to, Transfer(message.amount))

    def on_transfer(self, message, sender, ctx):
        self.balance += message.amount
        self.logs[sender].append(message.amount)

    def join(self, snapshot_id, ctx):
        if snapshot_id not in self.snapshots:
            starts = {peer: len(log) for peer, log in self.logs.items()}
            self.snapshots[snapshot_id] = (self.balance, starts, {})
            for peer in ctx.peers:
                ctx.send(peer, Marker(snapshot_id))

    def on_take_snapshot(self, message, sender, ctx):
        self.join(message.snapshot_id, ctx)

    def on_marker(self, message, sender, ctx):
        self.join(message.snapshot_id, ctx)
        balance, starts, channels = self.snapshots[message.snapshot_id]
        channels[sender] = self.logs[sender][starts[sender] :]
        if len(channels) == len(ctx.peers):
            ctx.send("office", Report(message.snapshot_id, balance, channels))
