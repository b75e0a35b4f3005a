"""Lets the changes that it has found count before a majority has taken over the log: breaks 'no read shows a
change that is gone later', when it dies in between."""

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
class Follow:
    epoch: int


@message
class State:
    promised: int
    epoch: int
    log: list


@message
class TakeOver:
    epoch: int
    log: list


class Zab(Broadcast):
    def on_follow(self, message, sender, ctx):
        if message.epoch > self.promised:
            self.promised = message.epoch
            ctx.save(promised=message.epoch)
        ctx.reply(message, State(self.promised, self.epoch, self.log))

    def on_take_over(self, message, sender, ctx):
        if message.epoch != self.promised:
            return
        if self.epoch != self.promised:
            ctx.save(epoch=message.epoch, log=message.log)
            self.epoch, self.log = message.epoch, message.log
        ctx.reply(message, Ok())

    def next_epoch(self, known, ctx):
        """The next one that belongs to this node: the last digit is its place among all."""
        place = sorted((ctx.me, *ctx.peers)).index(ctx.me)
        return (known // 10 + 1) * 10 + place

    async def on_lead(self, message, sender, ctx):
        until, epoch = ctx.now() + 1, self.next_epoch(self.promised, ctx)
        while True:
            states = await self.majority(Follow(epoch), ctx)
            if ctx.now() > until:
                return
            highest = max(state.promised for state in states)
            if highest == epoch:
                break
            epoch = self.next_epoch(highest, ctx)
        newest = max(states, key=lambda state: (state.epoch, len(state.log)))
        self.log, self.commit = list(newest.log), len(newest.log)
        await self.majority(TakeOver(epoch, newest.log), ctx)
        if self.promised == epoch:
            self.leads = epoch
            for peer in ctx.peers:
                ctx.send(peer, Commit(epoch, self.commit))
