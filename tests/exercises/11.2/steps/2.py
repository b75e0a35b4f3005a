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
        most_recent = max(acks, key=lambda ack: (ack.current_epoch, len(ack.log)))
        # The log is committed only after synchronization has stored it on a quorum.
        await self.call_quorum(NewLeader(epoch, most_recent.log), ctx)
        self.leader_epoch = epoch
        self.commit_index = len(most_recent.log)
        for peer in ctx.peers:
            ctx.send(peer, Commit(epoch, self.commit_index))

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
        self.log = message.log
        ctx.reply(message, Ack())

    def accept_epoch(self, epoch, leader, ctx):
        """Durably promise `epoch` to `leader`."""
        self.accepted_epoch = epoch
        ctx.save(accepted_epoch=epoch, accepted_leader=leader)
