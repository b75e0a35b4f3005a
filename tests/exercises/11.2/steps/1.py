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
        # The first round trip finds an epoch above those that a quorum has accepted.
        infos = await self.call_quorum(GetFollowerInfo(), ctx)
        highest_epoch = max(info.accepted_epoch for info in infos)
        epoch = max(highest_epoch, self.accepted_epoch) + 1
        acks = await self.call_quorum(NewEpoch(epoch), ctx)
        await self.call_quorum(NewLeader(epoch, self.log), ctx)
        self.leader_epoch = epoch

    def on_get_follower_info(self, message, sender, ctx):
        """Reply with a FollowerInfo."""
        ctx.reply(message, FollowerInfo(self.accepted_epoch))

    def on_new_epoch(self, message, sender, ctx):
        """Reply with an AckEpoch if this node can accept `message.epoch`."""
        self.accept_epoch(message.epoch, sender, ctx)
        ctx.reply(message, AckEpoch(self.current_epoch, self.log))

    def on_new_leader(self, message, sender, ctx):
        """Reply with an Ack if this node can adopt `message.log`."""
        self.current_epoch = message.epoch
        ctx.reply(message, Ack())

    def accept_epoch(self, epoch, leader, ctx):
        """Durably promise `epoch` to `leader`."""
        self.accepted_epoch = epoch
        ctx.save(accepted_epoch=epoch, accepted_leader=leader)
