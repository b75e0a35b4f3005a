"""Saves the epoch first, and then the log: a crash between the two makes an old log pass for the new one."""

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
        epochs = {}
        for peer in ctx.peers:
            ctx.spawn(self.ask(peer, AskEpoch(), epochs, ctx))
        await ctx.sleep(0.1)
        newest = max([self.promised, *(answer.epoch for answer in epochs.values())])
        nodes = sorted((ctx.me, *ctx.peers))
        epoch = newest - newest % len(nodes) + len(nodes) + nodes.index(ctx.me)  # nobody else's
        self.promised = epoch
        ctx.save(promised=epoch)

        histories = await self.ask_all(NewEpoch(epoch), ctx)
        if histories is None:
            return
        best = max(histories, key=lambda history: (history.epoch, len(history.log)))
        if await self.ask_all(NewLeader(epoch, best.log), ctx) is None:
            return
        self.leads = epoch
        self.commit = max(self.commit, len(best.log))
        for peer in ctx.peers:
            ctx.send(peer, Commit(epoch, len(best.log)))

    async def ask_all(self, question, ctx):
        """The answers of a majority with my own; None if a newer leader has come."""
        answers = {}
        while self.promised == question.epoch:
            if ctx.me in answers and 2 * len(answers) > len(ctx.peers) + 1:
                return list(answers.values())
            for node in (ctx.me, *ctx.peers):
                if node not in answers:
                    ctx.spawn(self.ask(node, question, answers, ctx))
            for _ in range(10):
                await ctx.sleep(0.01)
                if len(answers) == len(ctx.peers) + 1:
                    break
        return None

    async def ask(self, node, question, answers, ctx):
        with contextlib.suppress(TimeoutError):
            answers[node] = await ctx.rpc(node, question, 0.1)

    def on_ask_epoch(self, message, sender, ctx):
        ctx.reply(message, NewEpoch(self.promised))

    def on_new_epoch(self, message, sender, ctx):
        if message.epoch < self.promised:
            return
        if message.epoch > self.promised:
            self.promised = message.epoch
            ctx.save(promised=self.promised)
        ctx.reply(message, History(self.epoch, self.log))

    def on_new_leader(self, message, sender, ctx):
        if message.epoch < self.promised:
            return
        if message.epoch > self.epoch:  # else I have it already, and perhaps more
            self.promised = self.epoch = message.epoch
            self.log = list(message.log)
            ctx.save(promised=self.promised, epoch=self.epoch)
            ctx.save(log=self.log)
        ctx.reply(message, Ok())
