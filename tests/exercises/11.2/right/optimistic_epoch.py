"""Does not ask for the newest epoch first: it tries its own next one, and whoever refuses says what is higher."""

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
class NewEpoch:
    epoch: int


@message
class History:
    granted: bool
    promised: int
    epoch: int
    log: list


@message
class NewLeader:
    epoch: int
    log: list


class Zab(Broadcast):
    async def on_lead(self, message, sender, ctx):
        began = self.began = ctx.now()
        epoch = self.promised + 1
        histories = await self.majority(NewEpoch(epoch), ctx)
        while not all(history.granted for history in histories):
            if self.began != began or ctx.now() > began + 0.7:
                return  # by now another Lead has come, to this node or to another one
            epoch = 1 + max(history.promised for history in histories)
            histories = await self.majority(NewEpoch(epoch), ctx)
        newest = max(histories, key=lambda history: (history.epoch, len(history.log)))
        await self.majority(NewLeader(epoch, newest.log), ctx)
        if epoch != self.promised:
            return
        self.leads = epoch
        self.commit = max(self.commit, len(newest.log))
        for peer in ctx.peers:
            ctx.send(peer, Commit(epoch, self.commit))

    def on_new_epoch(self, message, sender, ctx):
        granted = message.epoch > self.promised
        if granted:
            self.promised = message.epoch
            ctx.save(promised=self.promised)
        ctx.reply(message, History(granted, self.promised, self.epoch, self.log))

    def on_new_leader(self, message, sender, ctx):
        if message.epoch == self.promised:
            self.epoch = message.epoch
            self.log = list(message.log)
            ctx.save(epoch=self.epoch, log=self.log)
            ctx.reply(message, Ok())
