"""Without async or Voter: each request goes through two rounds, sent again by a timer; the node itself and one peer
are a majority."""

from labsupport import Node, message


@message
class Read:
    key: str = ""


@message
class ReadOk:
    value: object


@message
class Write:
    key: str
    value: object


@message
class WriteOk:
    pass


@message
class Tell:
    round: str
    key: str
    number: list
    value: object


@message
class Told:
    round: str
    number: list
    value: object


class Register(Node):
    def on_start(self, ctx):
        self.kept = ctx.load("kept", {})
        self.life = ctx.load("life", 0) + 1
        ctx.save(life=self.life)
        self.count = 0
        self.rounds = {}

    def keep(self, key, number, value, ctx):
        if number > self.kept.get(key, [[0], None])[0]:
            self.kept[key] = [number, value]
            ctx.save(kept=self.kept)
        return self.kept.get(key, [[0], None])

    def begin(self, request, writes, last, number, value, ctx):
        self.count += 1
        name = f"{ctx.me}-{self.life}-{self.count}"
        self.rounds[name] = (request, writes, last, number, value)
        self.on_timer(name, ctx)

    def on_timer(self, name, ctx):
        if name in self.rounds:
            request, _, _, number, value = self.rounds[name]
            for peer in ctx.peers:
                ctx.send(peer, Tell(name, request.key, number, value))
            ctx.set_timer(name, 0.05)

    def on_read(self, message, sender, ctx):
        self.begin(message, False, False, [0], None, ctx)

    def on_write(self, message, sender, ctx):
        self.begin(message, True, False, [0], None, ctx)

    def on_tell(self, message, sender, ctx):
        number, value = self.keep(message.key, message.number, message.value, ctx)
        ctx.send(sender, Told(message.round, number, value))

    def on_told(self, message, sender, ctx):
        if message.round not in self.rounds:
            return
        request, writes, last, number, value = self.rounds.pop(message.round)
        if last:
            ctx.reply(request, WriteOk() if writes else ReadOk(value))
            return
        number, value = self.keep(request.key, message.number, message.value, ctx)
        if writes:
            number, value = self.keep(request.key, [number[0] + 1, ctx.me], request.value, ctx)
        self.begin(request, writes, True, number, value, ctx)
