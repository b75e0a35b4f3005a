"""Takes the next number for its epoch, and nodes promise the same number to two of them."""

import contextlib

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
        while ctx.me not in answers or len(answers) <= len(ctx.peers) / 2:
            for node in (ctx.me, *ctx.peers):
                if node not in answers:
                    with contextlib.suppress(TimeoutError):  # down, cut off, or silent
                        answers[node] = await ctx.rpc(node, question, 0.1)
        return list(answers.values())


class Broadcast(Voter):
    def on_start(self, ctx):
        # The newest epoch that it knows of: no older leader counts.
        self.promised = ctx.load("promised", 0)
        self.epoch = ctx.load("epoch", 0)  # of the leader that its log comes from
        self.log = ctx.load("log", [])  # [epoch, value] for each change
        self.leads = 0  # the epoch in which it leads itself
        self.commit = 0  # so many changes count, and may be read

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


class Zab(Broadcast):
    async def on_lead(self, message, sender, ctx):
        newest = 0
        for peer in ctx.peers:
            with contextlib.suppress(TimeoutError):
                newest = max(newest, (await ctx.rpc(peer, AskEpoch(), 0.1)).epoch)
        epoch = max(newest, self.promised) + 1
        self.promised = epoch
        ctx.save(promised=epoch)

        histories = await self.majority(NewEpoch(epoch), ctx)
        best = max(histories, key=lambda history: (history.epoch, len(history.log)))
        await self.majority(NewLeader(epoch, best.log), ctx)
        self.commit = max(self.commit, len(best.log))
        self.leads = max(self.leads, epoch)
        for peer in ctx.peers:
            ctx.send(peer, Commit(epoch, len(best.log)))

    def on_ask_epoch(self, message, sender, ctx):
        ctx.reply(message, NewEpoch(self.promised))

    def on_new_epoch(self, message, sender, ctx):
        if message.epoch >= self.promised:
            self.promised = message.epoch
            ctx.save(promised=self.promised)
            ctx.reply(message, History(self.epoch, self.log))

    def on_new_leader(self, message, sender, ctx):
        if message.epoch >= self.promised:
            self.promised = self.epoch = message.epoch
            self.log = list(message.log)
            ctx.save(promised=self.promised, epoch=self.epoch, log=self.log)
            ctx.reply(message, Ok())
