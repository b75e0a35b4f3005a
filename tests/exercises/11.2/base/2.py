"""The code that several wrong answers to 11.2 share. Each adds its own mistake with `edited_answer`."""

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
                    with contextlib.suppress(TimeoutError):  # it is down, or cut off, or does not want to answer
                        answers[node] = await ctx.rpc(node, question, 0.1)
        return list(answers.values())


class Broadcast(Voter):
    def on_start(self, ctx):
        self.promised = ctx.load("promised", 0)  # the newest epoch that it knows of: no older leader counts
        self.epoch = ctx.load("epoch", 0)  # the epoch of the leader that its log comes from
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
        epoch = 1 + max(known.epoch for known in await self.majority(AskEpoch(), ctx))
        histories = await self.majority(NewEpoch(epoch), ctx)
        newest = max(histories, key=lambda history: [history.epoch, len(history.log)])
        await self.majority(NewLeader(epoch, newest.log), ctx)
        self.leads, self.commit = epoch, len(newest.log)
        for peer in ctx.peers:
            ctx.send(peer, Commit(epoch, self.commit))

    def on_ask_epoch(self, message, sender, ctx):
        ctx.reply(message, NewEpoch(self.promised))

    def on_new_epoch(self, message, sender, ctx):
        if message.epoch > self.promised:
            self.promised = message.epoch
            ctx.save(promised=self.promised)
            ctx.reply(message, History(self.epoch, self.log))

    def on_new_leader(self, message, sender, ctx):
        if message.epoch == self.promised:
            self.epoch, self.log = message.epoch, message.log
            ctx.save(epoch=self.epoch, log=self.log)
            ctx.reply(message, Ok())
