"""The code that several wrong answers to 19.4 share. Each adds its own mistake with `edited_answer`."""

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
    """Exchange money with the other branches, and take part in snapshots."""

    def on_pay(self, message, sender, ctx):
        self.balance -= message.amount
        ctx.send(message.to, Transfer(message.amount))

    def on_start(self, ctx):
        self.balance = 1000
        self.joined = set()
        self.reports = {}
        self.recording = {}  # This holds the peers whose markers each unfinished snapshot awaits.

    def on_transfer(self, message, sender, ctx):
        self.balance += message.amount
        for snapshot_id, peers in self.recording.items():
            if sender in peers:
                self.reports[snapshot_id].in_flight[sender].append(message.amount)

    def on_take_snapshot(self, message, sender, ctx):
        self.join(message.snapshot_id, ctx)

    def on_marker(self, message, sender, ctx):
        snapshot_id = message.snapshot_id
        self.join(snapshot_id, ctx)
        self.recording[snapshot_id].remove(sender)
        if not self.recording[snapshot_id]:
            del self.recording[snapshot_id]
            ctx.send("office", self.reports.pop(snapshot_id))

    def join(self, snapshot_id, ctx):
        """Record the balance and send the markers, once for each snapshot."""
        if snapshot_id in self.joined:
            return
        self.joined.add(snapshot_id)
        self.reports[snapshot_id] = Report(snapshot_id, self.balance, {peer: [] for peer in ctx.peers})
        self.recording[snapshot_id] = set(ctx.peers)
        for peer in ctx.peers:
            ctx.send(peer, Marker(snapshot_id))
