"""Correct answers to lesson 20, from which the stored answers derive by overriding a method."""

from collections import Counter
from dataclasses import asdict

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import Chain, CommandResult, View, ViewPing, apply_command

FAILURE_TIMEOUT_S = 0.5


class ViewService(Node):
    """Decide which server is the primary and which is the backup."""

    def on_start(self, ctx):
        self.view = View(0, None, None, {})
        self.acked = 0
        self.incarnations = {}
        self.last_ping = {}

    def on_view_ping(self, message, sender, ctx):
        if message.incarnation >= self.incarnations.get(sender, 0):
            self.incarnations[sender] = message.incarnation
            self.last_ping[sender] = ctx.now()
            is_primary = sender == self.view.primary and self.holds_role(sender, ctx)
            if is_primary and message.acked == self.view.number:
                self.acked = message.acked
            self.update_view(sender, ctx)
        ctx.reply(message, self.view)

    def on_get_view(self, message, sender, ctx):
        ctx.reply(message, self.view)

    def is_alive(self, server, ctx):
        return ctx.now() - self.last_ping[server] <= FAILURE_TIMEOUT_S

    def holds_role(self, server, ctx):
        """Return whether the incarnation of `server` that the view names is alive."""
        if server is None or not self.is_alive(server, ctx):
            return False
        return self.incarnations[server] == self.view.incarnations[server]

    def update_view(self, sender, ctx):
        view = self.view
        if view.primary is None:
            self.choose_view(sender, ctx)
        elif self.holds_role(view.primary, ctx):
            if not self.holds_role(view.backup, ctx):
                self.choose_view(view.primary, ctx)
        elif self.acked == view.number and self.holds_role(view.backup, ctx):
            self.choose_view(view.backup, ctx)

    def choose_view(self, primary, ctx):
        """Pair `primary` with a live spare, if there is one."""
        spares = [name for name in self.last_ping if name != primary and self.is_alive(name, ctx)]
        backup = spares[0] if spares else None
        members = {name: self.incarnations[name] for name in (primary, backup) if name}
        if members != self.view.incarnations:
            self.view = View(self.view.number + 1, primary, backup, members)


@message
class Transfer:
    view: int
    data: dict
    sessions: dict


@message
class Forward:
    view: int
    index: int  # This numbers the commands of one view, from 1.
    command: dict


@message
class BackupAck:
    view: int
    index: int  # The index 0 acknowledges the state transfer.


class StoreServer(Node):
    """Act as the primary, the backup or a spare, as the current view demands."""

    def on_start(self, ctx):
        self.incarnation = ctx.load("incarnation", 0) + 1
        ctx.save(incarnation=self.incarnation)
        self.view = View(0, None, None, {})
        self.acked = 0
        self.data = {}
        self.sessions = {}
        self.reset()
        ctx.set_timer("tick", 0.0)

    def on_timer(self, name, ctx):
        ctx.send("views", ViewPing(self.incarnation, self.acked))
        self.replicate(ctx)
        ctx.set_timer("tick", 0.1)

    def reset(self):
        self.index = 0  # This is the next step of the view. Step 0 is the state transfer.
        self.queue = []

    def on_view(self, message, sender, ctx):
        if message.incarnations.get(ctx.me, self.incarnation) != self.incarnation:
            return
        if message.number > self.view.number:
            self.view = message
            self.reset()
            self.replicate(ctx)

    def on_command(self, message, sender, ctx):
        if message.op not in ("get", "append"):
            return  # A command that the backup cannot apply would block the queue.
        if self.view.primary == ctx.me and message not in self.queue:
            self.queue.append(message)
            if len(self.queue) == 1:
                self.replicate(ctx)

    def replicate(self, ctx):
        view = self.view
        if view.primary != ctx.me or (self.index > 0 and not self.queue):
            return
        if view.backup is None:
            self.finish_step(ctx)
        elif self.index == 0:
            ctx.send(view.backup, Transfer(view.number, self.data, self.sessions))
        else:
            ctx.send(view.backup, Forward(view.number, self.index, asdict(self.queue[0])))

    def on_backup_ack(self, message, sender, ctx):
        if message.view == self.view.number and message.index == self.index:
            self.finish_step(ctx)

    def finish_step(self, ctx):
        if self.index == 0:
            self.acked = self.view.number
        else:
            command = self.queue.pop(0)
            ctx.send(command.client, apply_command(self.data, self.sessions, command))
        self.index += 1
        self.replicate(ctx)

    def on_transfer(self, message, sender, ctx):
        if message.view != self.view.number:
            return
        if self.index == 0:  # A late duplicate must not overwrite newer state.
            self.data = message.data
            self.sessions = message.sessions
            self.index = 1
        ctx.send(sender, BackupAck(message.view, 0))

    def on_forward(self, message, sender, ctx):
        if message.view == self.view.number:
            # Only one command is in flight, and the sessions filter out duplicates of earlier ones.
            apply_command(self.data, self.sessions, message.command)
            ctx.send(sender, BackupAck(message.view, message.index))


@message
class Update:
    index: int  # The head numbers the updates, from 1.
    command: dict


@message
class TailAck:
    index: int  # The tail has applied every update up to this one.


@message
class ChainState:
    index: int
    data: dict
    sessions: dict


class ChainServer(Node):
    """Act as the head, a middle server or the tail, as the current chain demands."""

    def on_start(self, ctx):
        self.chain = Chain(0, [], None)
        self.predecessor = None
        self.successor = None
        self.has_state = False
        self.data = {}
        self.sessions = {}
        self.applied = 0
        self.sent = []  # These are the latest updates, which the tail has not acknowledged.
        ctx.set_timer("resend", 0.1)

    def on_chain(self, message, sender, ctx):
        if message.number <= self.chain.number:
            return
        self.chain = message
        padded = [None, *message.servers, None]
        position = padded.index(ctx.me)
        self.predecessor = padded[position - 1]
        self.successor = padded[position + 1]
        if message.joining != ctx.me:
            self.has_state = True
        if self.successor is None:
            self.sent = []  # Everything that the tail has applied is committed.

    def on_command(self, message, sender, ctx):
        if not self.has_state:
            return
        if message.op == "append" and self.predecessor is None:
            # A retry travels down the chain too, because the first attempt may not be committed yet.
            self.apply(Update(self.applied + 1, asdict(message)), ctx)
        elif message.op == "get" and self.successor is None:
            ctx.send(message.client, CommandResult(message.seq, self.data.get(message.key, "")))

    def apply(self, update, ctx):
        self.applied = update.index
        result = apply_command(self.data, self.sessions, update.command)
        if self.successor is None:
            ctx.send(update.command["client"], result)
        else:
            self.sent.append(update)
            ctx.send(self.successor, update)

    def on_update(self, message, sender, ctx):
        if sender != self.predecessor or not self.has_state:
            return
        if message.index == self.applied + 1:
            self.apply(message, ctx)
        committed = self.applied - len(self.sent)
        if message.index <= committed:
            ctx.send(sender, TailAck(committed))

    def on_tail_ack(self, message, sender, ctx):
        self.sent = [update for update in self.sent if update.index > message.index]
        if self.predecessor is not None:
            ctx.send(self.predecessor, TailAck(message.index))

    def on_chain_state(self, message, sender, ctx):
        if sender == self.predecessor and not self.has_state:
            self.applied = message.index
            self.data = message.data
            self.sessions = message.sessions
            self.has_state = True

    def on_timer(self, name, ctx):
        if self.successor is not None and self.successor == self.chain.joining:
            ctx.send(self.successor, ChainState(self.applied, self.data, self.sessions))
        for update in self.sent:
            ctx.send(self.successor, update)
        ctx.set_timer("resend", 0.1)


LEASE_S = 1.0


@message
class Fetch:
    key: str


@message
class Fill:
    value: str
    lease_s: float  # With 0, the value answers one get and must not be cached.


@message
class Invalidate:
    key: str


@message
class Invalidated:
    key: str


class Origin(Node):
    """Store the data, grant leases, and apply an append once no cache can serve the old value."""

    HONOR_S = 1.15 * LEASE_S  # The margin covers a fast clock here and a slow one at the cache.

    def on_start(self, ctx):
        self.data = ctx.load("data", {})
        self.sessions = ctx.load("sessions", {})
        self.leases = {}  # For each key, this maps the holders to their expiry times.
        self.writers = Counter()
        self.grace_ends = ctx.now() + self.HONOR_S

    def on_fetch(self, message, sender, ctx):
        lease_s = 0.0
        if not self.writers[message.key]:
            lease_s = LEASE_S
            self.leases.setdefault(message.key, {})[sender] = ctx.now() + self.HONOR_S
        ctx.reply(message, Fill(self.data.get(message.key, ""), lease_s))

    async def on_command(self, message, sender, ctx):
        if message.op != "append":
            return
        self.writers[message.key] += 1
        await ctx.sleep(max(0.0, self.grace_ends - ctx.now()))
        holders = self.leases.get(message.key, {})
        for holder, expires in list(holders.items()):
            await self.revoke(message.key, holder, expires, ctx)
            holders.pop(holder, None)
        result = apply_command(self.data, self.sessions, message)
        ctx.save(data=self.data, sessions=self.sessions)
        self.writers[message.key] -= 1
        ctx.send(message.client, result)

    async def revoke(self, key, holder, expires, ctx):
        """Return when the holder has given up its lease, or the lease has expired."""
        while ctx.now() < expires:
            try:
                await ctx.rpc(holder, Invalidate(key), timeout_s=0.1)
                return
            except TimeoutError:
                continue


class Cache(Node):
    """Answer gets from memory while a lease allows it."""

    def on_start(self, ctx):
        self.entries = {}
        self.invalidations = Counter()

    async def on_command(self, message, sender, ctx):
        if message.op != "get":
            return
        key = message.key
        value, expires = self.entries.get(key, (None, None))
        if value is None or ctx.now() >= expires:
            requested_at = ctx.now()
            invalidations = self.invalidations[key]
            try:
                fill = await ctx.rpc("origin", Fetch(key), timeout_s=1.0)
            except TimeoutError:
                return  # The client will retry.
            value = fill.value
            if self.invalidations[key] == invalidations:
                self.entries[key] = (value, requested_at + fill.lease_s)
        ctx.send(message.client, CommandResult(message.seq, value))

    def on_invalidate(self, message, sender, ctx):
        self.invalidations[message.key] += 1
        self.entries.pop(message.key, None)
        ctx.reply(message, Invalidated(message.key))
