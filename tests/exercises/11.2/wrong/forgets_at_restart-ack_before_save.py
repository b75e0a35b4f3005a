"""A follower acknowledges NewLeader and saves the log 50 ms later, so a crash loses committed entries."""

import contextlib
import logging

from labsupport import Node, message


@message
class Lead:
    pass


@message
class Write:
    value: str


@message
class Read:
    pass


@message
class Values:
    values: list


@message
class Proposal:
    epoch: int
    place: int
    value: str


@message
class Commit:
    epoch: int
    place: int


@message
class Ok:
    pass


class Voter(Node):
    async def majority(self, question, ctx):
        answers = {}
        while ctx.me not in answers or len(answers) <= (1 + len(ctx.peers)) / 2:
            for node in (ctx.me, *ctx.peers):
                if node not in answers:
                    with contextlib.suppress(TimeoutError):
                        answers[node] = await ctx.rpc(node, question, 0.1)
        return list(answers.values())


class Broadcast(Voter):
    def on_start(self, ctx):
        self.promised = ctx.load("promised", 0)
        self.epoch = ctx.load("epoch", 0)
        self.log = ctx.load("log", [])
        self.leads = 0
        self.commit = 0

    async def on_write(self, message, sender, ctx):
        if self.leads == self.promised > 0:
            self.log.append([self.epoch, message.value])
            ctx.save(log=self.log)
            place = len(self.log)
            await self.majority(Proposal(self.epoch, place, message.value), ctx)
            self.commit = max(self.commit, place)
            ctx.reply(message, Ok())
            for peer in ctx.peers:
                ctx.send(peer, Commit(self.epoch, place))

    def on_proposal(self, message, sender, ctx):
        if message.epoch == self.epoch == self.promised and message.place <= len(self.log) + 1:
            if message.place > len(self.log):
                self.log.append([message.epoch, message.value])
                ctx.save(log=self.log)
            ctx.reply(message, Ok())

    def on_commit(self, message, sender, ctx):
        if message.epoch == self.epoch:
            self.commit = max(self.commit, message.place)

    def on_read(self, message, sender, ctx):
        ctx.reply(message, Values([value for _, value in self.log[: self.commit]]))


@message
class AskEpoch:
    pass


@message
class NewEpoch:
    epoch: int


@message
class History:
    epoch: int
    log: list


@message
class NewLeader:
    epoch: int
    log: list


logger = logging.getLogger("zab")


class Zab(Broadcast):
    async def on_lead(self, message, sender, ctx) -> None:
        epoch, history = await self.discover(ctx)
        await self.synchronise(epoch, history, ctx)

    async def discover(self, ctx) -> tuple[int, list]:
        epoch = 1 + max(answer.epoch for answer in await self.majority(AskEpoch(), ctx))
        histories = await self.majority(NewEpoch(epoch), ctx)
        best = max(histories, key=lambda history: (history.epoch, len(history.log)))
        return epoch, list(best.log)

    async def synchronise(self, epoch: int, history: list, ctx) -> None:
        await self.majority(NewLeader(epoch, history), ctx)
        if self.promised == epoch:
            logger.info("%s leads epoch %d", ctx.me, epoch)
            self.leads = epoch
            for node in (ctx.me, *ctx.peers):
                ctx.send(node, Commit(epoch, len(history)))

    def on_timer(self, name, ctx) -> None:
        ctx.save(epoch=self.epoch, log=self.log)

    def on_ask_epoch(self, message, sender, ctx) -> None:
        ctx.reply(message, NewEpoch(self.promised))

    def on_new_epoch(self, message, sender, ctx) -> None:
        if message.epoch > self.promised:
            self.promised = message.epoch
            ctx.save(promised=self.promised, promised_to=[message.epoch, sender])
        if message.epoch == self.promised > self.epoch and ctx.load("promised_to", None) == [message.epoch, sender]:
            ctx.reply(message, History(self.epoch, list(self.log)))

    def on_new_leader(self, message, sender, ctx) -> None:
        if message.epoch >= self.promised:
            if message.epoch > self.epoch:
                self.promised = self.epoch = message.epoch
                self.log = list(message.log)
                ctx.save(promised=self.promised)
                ctx.set_timer("sync", 0.05)
            ctx.reply(message, Ok())
