"""No async: a timer resends what is open. n2 says by a Poll how far its log goes, and echoes the commits it has
saved."""

from labsupport import Node, message


@message
class Send:
    key: str
    msg: object


@message
class SendOk:
    offset: int


@message
class Poll:
    offsets: dict


@message
class PollOk:
    msgs: dict


@message
class CommitOffsets:
    offsets: dict


@message
class CommitOffsetsOk:
    pass


@message
class ListCommittedOffsets:
    keys: list


@message
class ListCommittedOffsetsOk:
    offsets: dict


@message
class Copy:
    key: str
    record: list


@message
class CopyOk:
    pass


class Log(Node):
    def on_start(self, ctx):
        self.logs = ctx.load("logs", {})
        self.safe = ctx.load("safe", {})  # n1: how many records of each key n2 has
        self.commits = ctx.load("commits", {})
        self.sends, self.open_commits, self.early = {}, [], {}
        if ctx.me == "n1":
            ctx.set_timer("again", 0.01)

    def on_timer(self, name, ctx):
        for key, msgs in self.logs.items():
            for offset in range(self.safe.get(key, 0), len(msgs))[:20]:
                ctx.send("n2", Copy(key, [offset, msgs[offset]]))
        for request in self.open_commits:
            ctx.send("n2", CommitOffsets(dict(request.offsets)))
        ctx.set_timer("again", 0.1)

    def on_send(self, message, sender, ctx):
        msgs = self.logs.setdefault(message.key, [])
        offset = len(msgs)
        msgs.append(message.msg)
        ctx.save(logs=self.logs)
        if ctx.me == "n1":
            self.sends[message.key, offset] = message
            ctx.send("n2", Copy(message.key, [offset, message.msg]))
        else:
            ctx.reply(message, SendOk(offset))

    def on_copy(self, message, sender, ctx):
        key, msgs = message.key, self.logs.setdefault(message.key, [])
        if message.record[0] >= len(msgs):
            self.early[key, message.record[0]] = message.record[1]
        while (key, len(msgs)) in self.early:
            msgs.append(self.early.pop((key, len(msgs))))
        ctx.save(logs=self.logs)
        ctx.send("n1", Poll({key: len(msgs)}))

    def advance(self, counts, ctx):
        for key, count in counts.items():
            before = self.safe.get(key, 0)
            self.safe[key] = max(before, count)
            ctx.save(safe=self.safe)
            for offset in range(before, count):
                if (key, offset) in self.sends:
                    ctx.reply(self.sends.pop((key, offset)), SendOk(offset))

    def on_poll(self, message, sender, ctx):
        if sender == "n2":
            self.advance(message.offsets, ctx)
            return
        found = {}
        for key, start in message.offsets.items():
            msgs = self.logs.get(key, [])
            end = self.safe.get(key, 0) if ctx.me == "n1" else len(msgs)
            found[key] = [[at, msgs[at]] for at in range(max(start, 0), end)]
        ctx.reply(message, PollOk(found))

    def on_commit_offsets(self, message, sender, ctx):
        if ctx.me == "n1" and sender != "n2":
            self.open_commits.append(message)
            ctx.send("n2", CommitOffsets(dict(message.offsets)))
            return
        for key, offset in message.offsets.items():
            self.commits[key] = max(offset, self.commits.get(key, offset))
        ctx.save(commits=self.commits)
        if sender == "n1":
            ctx.send("n1", CommitOffsets(dict(message.offsets)))
        elif sender == "n2":
            requests, self.open_commits = self.open_commits, []
            for request in requests:
                if all(self.commits.get(key, at - 1) >= at for key, at in request.offsets.items()):
                    ctx.reply(request, CommitOffsetsOk())
                else:
                    self.open_commits.append(request)
        else:
            ctx.reply(message, CommitOffsetsOk())

    def on_list_committed_offsets(self, message, sender, ctx):
        known = {key: self.commits[key] for key in message.keys if key in self.commits}
        ctx.reply(message, ListCommittedOffsetsOk(known))
