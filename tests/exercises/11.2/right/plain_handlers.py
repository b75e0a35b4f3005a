"""No coroutine: questions are sent, and the answers are collected by handlers of their own until there are
enough."""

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
        while len(answers) <= len(ctx.peers) / 2:
            for node in (ctx.me, *ctx.peers):
                if node not in answers:
                    with contextlib.suppress(TimeoutError):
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
class NewEpoch:
    epoch: int


@message
class TooLow:
    asked: int
    promised: int


@message
class History:
    asked: int
    epoch: int
    log: list


@message
class NewLeader:
    epoch: int
    log: list


@message
class Ready:
    epoch: int


class Zab(Broadcast):
    def on_start(self, ctx):
        super().on_start(ctx)
        self.tries = 0  # the epoch for which it asks
        self.histories, self.ready = {}, set()

    def to_all(self, message, ctx):
        for node in (ctx.me, *ctx.peers):
            ctx.send(node, message)

    def enough(self, nodes, ctx):
        return ctx.me in nodes and len(nodes) > len(ctx.peers) / 2

    def on_lead(self, message, sender, ctx):
        self.ask(max(self.tries, self.promised) + 1, ctx)

    def ask(self, epoch, ctx):
        self.tries, self.histories, self.ready = epoch, {}, set()
        self.to_all(NewEpoch(epoch), ctx)

    def on_new_epoch(self, message, sender, ctx):
        if message.epoch > self.promised:
            self.promised = message.epoch
            ctx.save(promised=self.promised)
            ctx.send(sender, History(message.epoch, self.epoch, self.log))
        else:
            ctx.send(sender, TooLow(message.epoch, self.promised))

    def on_too_low(self, message, sender, ctx):
        if message.asked == self.tries >= self.promised:
            self.ask(message.promised + 1, ctx)

    def on_history(self, message, sender, ctx):
        if message.asked != self.tries or self.enough(self.histories, ctx):
            return
        self.histories[sender] = (message.epoch, len(message.log), message.log)
        if self.enough(self.histories, ctx):
            self.to_all(NewLeader(self.tries, max(self.histories.values())[2]), ctx)

    def on_new_leader(self, message, sender, ctx):
        if message.epoch >= self.promised:
            self.promised = self.epoch = message.epoch
            self.log = message.log
            ctx.save(promised=self.promised, epoch=self.epoch, log=self.log)
            ctx.send(sender, Ready(message.epoch))

    def on_ready(self, message, sender, ctx):
        if message.epoch != self.tries or self.leads == self.tries:
            return
        self.ready.add(sender)
        if self.enough(self.ready, ctx) and self.epoch == self.promised == self.tries:
            self.leads, self.commit = self.tries, len(self.log)
            for peer in ctx.peers:
                ctx.send(peer, Commit(self.epoch, self.commit))
