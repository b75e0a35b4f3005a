"""Each node has its own epochs (n1 those with remainder 0, n2 with 1, n3 with 2), so two leaders can never have
the same one; it takes steps that double until a majority promises."""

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
class History:
    refused: int  # the epoch that was promised to somebody else, or 0
    epoch: int
    log: list


@message
class NewLeader:
    epoch: int
    log: list


class Zab(Broadcast):
    def next_epoch(self, above, ctx):
        names = sorted((ctx.me, *ctx.peers))
        return (above // len(names) + 1) * len(names) + names.index(ctx.me)

    async def on_lead(self, message, sender, ctx):
        answers, epoch = [], self.promised
        while not answers or any(answer.refused for answer in answers):
            epoch = self.next_epoch(max([epoch] + [answer.refused for answer in answers]), ctx)
            answers = await self.majority(NewEpoch(epoch), ctx)
            if self.promised > epoch:
                return  # somebody newer asks
        log, log_epoch = self.log, self.epoch
        for answer in answers:
            if (answer.epoch, len(answer.log)) > (log_epoch, len(log)):
                log, log_epoch = answer.log, answer.epoch
        await self.majority(NewLeader(epoch, log), ctx)
        if not self.epoch == self.promised == epoch:
            return  # somebody newer leads
        self.commit = len(log)
        self.leads = epoch
        for peer in ctx.peers:
            ctx.send(peer, Commit(epoch, self.commit))

    def on_new_epoch(self, message, sender, ctx):
        if message.epoch > self.promised:
            self.promised = message.epoch
            ctx.save(promised=self.promised)
            ctx.reply(message, History(0, self.epoch, self.log))
        else:
            ctx.reply(message, History(self.promised, 0, []))

    def on_new_leader(self, message, sender, ctx):
        if message.epoch == self.promised or message.epoch > self.promised:
            self.promised, self.epoch, self.log = message.epoch, message.epoch, list(message.log)
            ctx.save(promised=self.promised, epoch=self.epoch, log=self.log)
            ctx.reply(message, Ok())
