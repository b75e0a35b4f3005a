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
    yes: bool
    promised: int
    epoch: int
    log: list


@message
class NewLeader:
    epoch: int
    log: list


class Zab(Broadcast):
    async def on_lead(self, message, sender, ctx):
        epoch = self.promised + 1
        while True:
            histories = await self.majority(NewEpoch(epoch), ctx)
            if self.promised > epoch:
                return  # somebody else leads, or this node by a later Lead
            if all(history.yes for history in histories):
                break
            await ctx.sleep(0.05 * ctx.random.random())  # two that lead must not chase each other
            epoch = max(history.promised for history in histories) + 1
        best = max(histories, key=lambda history: (history.epoch, len(history.log)))
        await self.majority(NewLeader(epoch, best.log), ctx)
        if self.epoch != epoch:
            return  # somebody newer leads
        self.commit = max(self.commit, len(best.log))
        self.leads = epoch
        for peer in ctx.peers:
            ctx.send(peer, Commit(epoch, len(best.log)))

    def on_new_epoch(self, message, sender, ctx):
        yes = message.epoch > self.promised
        if yes:
            self.promised = message.epoch
            ctx.save(promised=self.promised)
        ctx.reply(message, History(yes, self.promised, self.epoch, self.log))

    def on_new_leader(self, message, sender, ctx):
        if message.epoch >= self.promised:
            self.promised = self.epoch = message.epoch
            self.log = message.log
            ctx.save(promised=self.promised, epoch=self.epoch, log=self.log)
            ctx.reply(message, Ok())
