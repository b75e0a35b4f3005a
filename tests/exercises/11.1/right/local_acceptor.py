"""The proposer calls its own acceptor directly, backs off exponentially and announces the decision."""

from labsupport import message
from labsupport.lessons.l11_paxos_zab.nodes import Member


@message
class Prepare:
    ballot: list


@message
class Promise:
    ballot: list
    accepted: list


@message
class Accept:
    ballot: list
    value: str


@message
class Accepted:
    ballot: list
    value: str


@message
class Refused:
    promised: list


@message
class Decided:
    value: str


class Paxos(Member):
    def on_start(self, ctx):
        self.waiting, self.ballot, self.top, self.tries = [], None, 0, 0
        self.promised, self.accepted, self.decided = (
            ctx.load("promised", [0, ""]),
            ctx.load("accepted", []),
            ctx.load("decided", []),
        )

    def on_propose(self, message, sender, ctx):
        self.waiting.append(message)
        if self.decided:
            self.reply_to_clients(self.decided[0], ctx)
        elif len(self.waiting) == 1:
            self.on_timer("retry", ctx)

    def on_timer(self, name, ctx):
        if not self.waiting:
            return
        self.ballot = self.promised = [max(self.top, self.promised[0]) + 1, ctx.me]
        ctx.save(promised=self.promised)
        self.promises, self.acks = {ctx.me: self.accepted}, None
        for peer in ctx.peers:
            ctx.send(peer, Prepare(self.ballot))
        self.tries += 1
        ctx.set_timer("retry", min(2.0, 0.1 * 2 ** min(self.tries, 6)) * ctx.random.uniform(0.5, 1))

    def on_prepare(self, message, sender, ctx):
        if self.decided:
            ctx.send(sender, Decided(self.decided[0]))
        elif message.ballot >= self.promised:
            self.promised = message.ballot
            ctx.save(promised=self.promised)
            ctx.send(sender, Promise(message.ballot, self.accepted))
        else:
            ctx.send(sender, Refused(self.promised))

    def on_refused(self, message, sender, ctx):
        self.top = max(self.top, message.promised[0])

    def take(self, ballot, value, ctx):
        if ballot < self.promised:
            return False
        self.promised, self.accepted = ballot, [ballot, value]
        ctx.save(promised=ballot, accepted=self.accepted)
        return True

    def on_promise(self, message, sender, ctx):
        if message.ballot != self.ballot or self.acks is not None or not self.waiting:
            return
        self.promises[sender] = message.accepted
        if 2 * len(self.promises) > len(ctx.peers) + 1:
            best = max(self.promises.values())
            value = best[1] if best else self.waiting[0].value
            self.acks = {ctx.me} if self.take(self.ballot, value, ctx) else set()
            for peer in ctx.peers:
                ctx.send(peer, Accept(self.ballot, value))

    def on_accept(self, message, sender, ctx):
        ok = self.take(message.ballot, message.value, ctx)
        ctx.send(sender, Accepted(message.ballot, message.value) if ok else Refused(self.promised))

    def on_accepted(self, message, sender, ctx):
        if message.ballot == self.ballot and self.acks is not None and not self.decided:
            self.acks.add(sender)
            if 2 * len(self.acks) > len(ctx.peers) + 1:
                self.on_decided(message, ctx.me, ctx)
                for peer in ctx.peers:
                    ctx.send(peer, Decided(message.value))

    def on_decided(self, message, sender, ctx):
        self.decided = [message.value]
        ctx.save(decided=self.decided)
        self.reply_to_clients(message.value, ctx)
