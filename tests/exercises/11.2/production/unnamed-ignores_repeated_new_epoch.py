"""A follower acknowledges an epoch only once, even if that response is lost."""

from labsupport import message
from labsupport.lessons.l11_paxos_zab.nodes import QuorumNode


@message
class Lead:
    pass


@message
class Write:
    value: str


@message
class Ok:
    pass


@message
class Read:
    pass


@message
class Values:
    values: list


@message
class Proposal:
    epoch: int
    index: int
    value: str


@message
class Ack:
    pass


@message
class Commit:
    epoch: int
    index: int


class Broadcast(QuorumNode):
    def on_start(self, ctx):
        super().on_start(ctx)
        self.accepted_epoch = ctx.load("accepted_epoch", 0)
        self.current_epoch = ctx.load("current_epoch", 0)
        self.log = ctx.load("log", [])  # Each entry is a list of the form [epoch, value].
        self.leader_epoch = 0  # This is the epoch in which this node became leader, if any.
        self.commit_index = 0  # Reads return the entries up to this index.

    async def on_write(self, message, sender, ctx):
        is_leader = self.leader_epoch > 0 and self.leader_epoch == self.accepted_epoch
        if not is_leader:
            return
        self.log.append([self.current_epoch, message.value])
        ctx.save(log=self.log)
        index = len(self.log)
        await self.call_quorum(Proposal(self.current_epoch, index, message.value), ctx)
        self.commit_index = max(self.commit_index, index)
        ctx.reply(message, Ok())
        for peer in ctx.peers:
            ctx.send(peer, Commit(self.current_epoch, index))

    def on_proposal(self, message, sender, ctx):
        is_from_leader = message.epoch == self.current_epoch == self.accepted_epoch
        leaves_gap = message.index > len(self.log) + 1
        if not is_from_leader or leaves_gap:
            return
        if message.index > len(self.log):
            self.log.append([message.epoch, message.value])
            ctx.save(log=self.log)
        ctx.reply(message, Ack())

    def on_commit(self, message, sender, ctx):
        if message.epoch == self.current_epoch:
            self.commit_index = max(self.commit_index, message.index)

    def on_read(self, message, sender, ctx):
        committed_entries = self.log[: self.commit_index]
        ctx.reply(message, Values([value for _, value in committed_entries]))


@message
class GetFollowerInfo:
    pass


@message
class FollowerInfo:
    accepted_epoch: int


@message
class NewEpoch:
    epoch: int


@message
class AckEpoch:
    current_epoch: int
    log: list


@message
class NewLeader:
    epoch: int
    log: list


class Zab(Broadcast):
    async def on_lead(self, message, sender, ctx):
        """Leader: run discovery and synchronization, and then start to accept writes."""
        # Discovery fences off the old leader and finds every committed write.
        infos = await self.call_quorum(GetFollowerInfo(), ctx)
        epoch = max(info.accepted_epoch for info in infos) + 1
        acks = await self.call_quorum(NewEpoch(epoch), ctx)
        most_recent = max(acks, key=lambda ack: (ack.current_epoch, len(ack.log)))

        # The log is committed only after synchronization has stored it on a quorum.
        await self.call_quorum(NewLeader(epoch, most_recent.log), ctx)
        if self.accepted_epoch != epoch:
            return  # A later recovery has overtaken this one.
        self.leader_epoch = epoch
        self.commit_index = len(most_recent.log)
        for peer in ctx.peers:
            ctx.send(peer, Commit(epoch, self.commit_index))

    def on_get_follower_info(self, message, sender, ctx):
        """Reply with a FollowerInfo."""
        ctx.reply(message, FollowerInfo(self.accepted_epoch))

    def on_new_epoch(self, message, sender, ctx):
        """Reply with an AckEpoch if this node can accept `message.epoch`."""
        if message.epoch > self.accepted_epoch:
            self.accepted_epoch = message.epoch
            ctx.save(accepted_epoch=self.accepted_epoch)
            ctx.reply(message, AckEpoch(self.current_epoch, self.log))

    def on_new_leader(self, message, sender, ctx):
        """Reply with an Ack if this node can adopt `message.log`."""
        if message.epoch == self.accepted_epoch:
            self.current_epoch = message.epoch
            self.log = message.log
            # A single write ensures that the saved epoch always describes the saved log.
            ctx.save(current_epoch=self.current_epoch, log=self.log)
            ctx.reply(message, Ack())
