"""A state machine without await: each step is sent to all, a timer looks at the answers; a few tries."""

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
        while ctx.me not in answers or len(answers) <= (1 + len(ctx.peers)) / 2:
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


@message
class Told:
    tag: list
    promised: int
    epoch: int
    log: list


@message
class Step:
    tag: list
    epoch: int
    log: list


class Zab(Broadcast):
    tag = None

    def on_lead(self, message, sender, ctx):
        self.steps_left = 7
        self.begin_step("ask", 0, [], ctx)

    def begin_step(self, kind, epoch, log, ctx):
        if self.steps_left:
            self.steps_left -= 1
            self.tag, self.offer, self.told = [kind, ctx.random.randrange(10**9)], (epoch, log), {}
            for node in (ctx.me, *ctx.peers):
                ctx.send(node, Step(self.tag, epoch, log))
            ctx.set_timer("step", 0.12)

    def on_step(self, message, sender, ctx):
        kind = message.tag[0]
        if kind == "promise" and message.epoch > self.promised:
            self.promised = message.epoch
            ctx.save(promised=self.promised)
        elif kind == "adopt" and message.epoch >= self.promised and message.epoch > self.epoch:
            self.promised, self.epoch, self.log = message.epoch, message.epoch, list(message.log)
            ctx.save(promised=self.promised, epoch=self.epoch, log=self.log)
        elif kind != "ask":
            return
        ctx.send(sender, Told(message.tag, self.promised, self.epoch, list(self.log)))

    def on_told(self, message, sender, ctx):
        if message.tag == self.tag:
            self.told[sender] = message

    def on_timer(self, name, ctx):
        kind, (epoch, log), told = self.tag[0], self.offer, list(self.told.values())
        if ctx.me not in self.told or len(told) < 2:
            self.begin_step("ask", 0, [], ctx)
        elif kind == "ask":
            self.begin_step("promise", max(one.promised for one in told) + 1, [], ctx)
        elif kind == "promise":
            self.begin_step("adopt", epoch, list(max(told, key=lambda one: (one.epoch, len(one.log))).log), ctx)
        else:
            self.take_office(epoch, len(log), ctx)

    def take_office(self, epoch, count, ctx):
        if self.promised == epoch:
            self.leads, self.commit = epoch, max(self.commit, count)
            for peer in ctx.peers:
                ctx.send(peer, Commit(epoch, count))
