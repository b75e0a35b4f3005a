"""A recovery that ends after the node's next one sets `leads` back, so the leader accepts no more writes."""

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
class History:
    granted: bool
    promised: int
    epoch: int
    log: list


@message
class Adopt:
    epoch: int
    log: list


class Zab(Broadcast):
    def on_start(self, ctx):
        super().on_start(ctx)
        self.promised_to = ctx.load("promised_to", None)
        self.calls = 0

    async def on_lead(self, message, sender, ctx):
        self.calls += 1
        call, epoch, histories = self.calls, self.promised, []
        while not histories or not all(history.granted for history in histories):
            epoch = max([epoch, self.promised, *(history.promised for history in histories)]) + 1
            histories = await self.majority(Follow(epoch), ctx)
            if self.calls != call:
                return  # called again in the meantime
        log = max(histories, key=lambda history: (history.epoch, len(history.log))).log
        await self.majority(Adopt(epoch, log), ctx)
        self.commit = max(self.commit, len(log))
        self.leads = epoch
        for peer in ctx.peers:
            ctx.send(peer, Commit(epoch, len(log)))

    def on_follow(self, message, sender, ctx):
        again = message.epoch == self.promised and sender == self.promised_to
        granted = message.epoch > self.promised or again
        if granted and not again:
            self.promised, self.promised_to = message.epoch, sender
            ctx.save(promised=self.promised, promised_to=sender)
        ctx.reply(message, History(granted, self.promised, self.epoch, self.log if granted else []))

    def on_adopt(self, message, sender, ctx):
        if message.epoch == self.promised and sender == self.promised_to:
            self.epoch, self.log = message.epoch, message.log
            ctx.save(epoch=self.epoch, log=self.log)
            ctx.reply(message, Ok())
