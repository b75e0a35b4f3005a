"""The leader acknowledges a commit before the follower has it, so a failover loses the committed offset."""

import logging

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


logger = logging.getLogger("broker")
LEADER, FOLLOWER, MAX_POLL_RECORDS = "n1", "n2", 5


class Log(Node):
    def on_start(self, ctx) -> None:
        self.logs: dict[str, list] = ctx.load("logs", {})
        self.watermark: dict[str, int] = ctx.load("watermark", {})
        self.committed: dict[str, int] = ctx.load("committed", {})

    async def _replicate(self, request, ctx) -> None:
        while True:
            try:
                await ctx.rpc(FOLLOWER, request, timeout_s=0.15)
                return
            except TimeoutError:
                logger.debug("no answer to %r, trying again", request)

    def _visible(self, key: str, ctx) -> list:
        log = self.logs.get(key, [])
        return log[: self.watermark.get(key, 0)] if ctx.me == LEADER else log

    async def on_send(self, message, sender, ctx) -> None:
        key = message.key
        log = self.logs.setdefault(key, [])
        offset = len(log)
        log.append(message.msg)
        ctx.save(logs=self.logs)
        while ctx.me == LEADER and (at := self.watermark.get(key, 0)) <= offset:
            await self._replicate(Copy(key, [at, log[at]]), ctx)
            self.watermark[key] = max(self.watermark.get(key, 0), at + 1)
            ctx.save(watermark=self.watermark)
        ctx.reply(message, SendOk(offset))

    def on_copy(self, message, sender, ctx) -> None:
        offset, msg = message.record
        log = self.logs.setdefault(message.key, [])
        if offset == len(log):
            log.append(msg)
            ctx.save(logs=self.logs)  # before the acknowledgement
        ctx.reply(message, CopyOk())

    def on_poll(self, message, sender, ctx) -> None:
        msgs = {}
        for key, start in message.offsets.items():
            records = [[n, msg] for n, msg in enumerate(self._visible(key, ctx)) if n >= start]
            msgs[key] = records[:MAX_POLL_RECORDS]
        ctx.reply(message, PollOk(msgs))

    async def on_commit_offsets(self, message, sender, ctx) -> None:
        if ctx.me == LEADER:
            ctx.spawn(self._replicate(CommitOffsets(dict(message.offsets)), ctx))
        for key, offset in message.offsets.items():
            self.committed[key] = max(offset, self.committed.get(key, offset))
        ctx.save(committed=self.committed)
        ctx.reply(message, CommitOffsetsOk())

    def on_list_committed_offsets(self, message, sender, ctx) -> None:
        known = {key: self.committed[key] for key in message.keys if key in self.committed}
        ctx.reply(message, ListCommittedOffsetsOk(known))
