"""Does not use `majority`: plain messages with a number of the operation, timers that send again, and answers counted
as they come."""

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


class Voter(Node):
    async def majority(self, question, ctx):
        answers = []
        for node in (ctx.me, *ctx.peers):
            ctx.spawn(self.ask(node, question, answers, ctx))
        while len(answers) <= len(ctx.peers) / 2:
            await ctx.sleep(0.005)
        return list(answers)

    async def ask(self, node, question, answers, ctx):
        for _ in range(30):
            try:
                answers.append(await ctx.rpc(node, question, 0.1))
                return
            except TimeoutError:
                pass  # lost on the way, or the node is down: ask again


@message
class Ask:
    op: str
    key: str


@message
class Version:
    op: str
    key: str
    number: list
    value: object


@message
class Stored:
    op: str


class Register(Voter):
    def on_start(self, ctx):
        self.values = ctx.load("values", {})
        self.life, self.count, self.open = ctx.load("life", 0) + 1, 0, {}
        ctx.save(life=self.life)

    def begin(self, request, ctx):
        self.count += 1
        op = f"{ctx.me}/{self.life}/{self.count}"
        self.open[op] = {"request": request, "heard": {}, "asks": Ask(op, request.key)}
        self.tell(op, ctx)

    def tell(self, op, ctx):
        for node in (ctx.me, *ctx.peers):
            if node not in self.open[op]["heard"]:
                ctx.send(node, self.open[op]["asks"])
        ctx.set_timer(op, 0.05)

    def on_timer(self, name, ctx):
        if name in self.open:
            self.tell(name, ctx)

    def on_read(self, message, sender, ctx):
        self.begin(message, ctx)

    def on_write(self, message, sender, ctx):
        self.begin(message, ctx)

    def on_ask(self, message, sender, ctx):
        number, value = self.values.get(message.key, [[], None])
        ctx.send(sender, Version(message.op, message.key, number, value))

    def on_version(self, message, sender, ctx):
        current = self.open.get(message.op)
        if current and isinstance(current["asks"], Ask):  # an answer to my question
            current["heard"][sender] = message
            if len(current["heard"]) > (len(ctx.peers) + 1) // 2:
                newest = max(current["heard"].values(), key=lambda version: version.number)
                number, value = newest.number, newest.value
                if isinstance(current["request"], Write):
                    number, value = [(number or [0])[0] + 1, message.op], current["request"].value
                # from now on the same operation has another name, so that late answers do not count
                del self.open[message.op]
                op = message.op + "!"
                self.open[op] = {**current, "heard": {}, "asks": Version(op, message.key, number, value)}
                self.tell(op, ctx)
        elif message.op.endswith("!"):  # somebody wants me to keep it
            if message.number > self.values.get(message.key, [[], None])[0]:
                self.values[message.key] = [message.number, message.value]
                ctx.save(values=self.values)
            ctx.send(sender, Stored(message.op))

    def on_stored(self, message, sender, ctx):
        current = self.open.get(message.op)
        if current:
            current["heard"][sender] = message
            if len(current["heard"]) > (len(ctx.peers) + 1) // 2:
                del self.open[message.op]
                ctx.cancel_timer(message.op)
                answer = WriteOk() if isinstance(current["request"], Write) else ReadOk(current["asks"].value)
                ctx.reply(current["request"], answer)
