"""Polls stop at a high watermark that is only in memory, so a restart hides the log until the next Send."""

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
    offsets: dict  # Maps each key to the first offset that the client wants.


@message
class PollOk:
    msgs: dict  # Maps each key to a list of [offset, msg] records.


@message
class CommitOffsets:
    offsets: dict  # Maps each key to the offset to commit.


@message
class CommitOffsetsOk:
    pass


@message
class ListCommittedOffsets:
    keys: list


@message
class ListCommittedOffsetsOk:
    offsets: dict  # Keys without a committed offset are left out.


@message
class Copy:
    key: str
    record: list  # A record is [offset, msg].


@message
class CopyOk:
    pass


OFFSETS_LOG = "__consumer_offsets"  # Clients never use this key, so it is free for your own records.


class Log(Node):
    def on_start(self, ctx):
        """Load the saved state. This runs at the first start and after every restart."""
        self.logs = ctx.load("logs", {})
        self.high_watermarks = {}

    async def on_send(self, request, sender, ctx):
        """Append `request.msg` to the log `request.key`, and reply with SendOk."""
        offset = await self.append(request.key, request.msg, ctx)
        ctx.reply(request, SendOk(offset))

    async def on_poll(self, request, sender, ctx):
        """Reply with PollOk, starting each log at its offset in `request.offsets`."""
        records_by_key = {}
        for key, offset in request.offsets.items():
            records = self.logs.get(key, [])
            if ctx.me == "n1":
                records = records[: self.high_watermarks.get(key, 0)]
            records_by_key[key] = records[offset:]
        ctx.reply(request, PollOk(records_by_key))

    async def on_commit_offsets(self, request, sender, ctx):
        """Store `request.offsets`, and reply with CommitOffsetsOk."""
        await self.append(OFFSETS_LOG, request.offsets, ctx)
        ctx.reply(request, CommitOffsetsOk())

    async def on_list_committed_offsets(self, request, sender, ctx):
        """Reply with ListCommittedOffsetsOk for `request.keys`."""
        committed = {}
        for _, offsets in await self.replicate(OFFSETS_LOG, ctx):
            for key, offset in offsets.items():
                if key in request.keys:
                    committed[key] = max(offset, committed.get(key, 0))
        ctx.reply(request, ListCommittedOffsetsOk(committed))

    def on_copy(self, request, sender, ctx):
        """On the follower, store `request.record` and reply with CopyOk."""
        log = self.logs.setdefault(request.key, [])
        offset = request.record[0]
        if offset == len(log):  # A lower offset is a duplicate or a delayed request.
            log.append(request.record)
            ctx.save(logs=self.logs)
        ctx.reply(request, CopyOk())

    async def append(self, key, msg, ctx):
        """Append a message, wait until it is replicated, and return its offset."""
        log = self.logs.setdefault(key, [])
        offset = len(log)
        log.append([offset, msg])
        ctx.save(logs=self.logs)
        await self.replicate(key, ctx)
        return offset

    async def replicate(self, key, ctx):
        """Return the log's current records as soon as the follower has all of them."""
        records = list(self.logs.get(key, []))
        # Clients contact n2 only after n1 has failed, so n2 has no follower to wait for.
        while ctx.me == "n1" and self.high_watermarks.get(key, 0) < len(records):
            offset = self.high_watermarks.get(key, 0)
            try:
                await ctx.rpc("n2", Copy(key, records[offset]), timeout_s=0.1)
            except TimeoutError:
                continue
            # Another handler may have advanced the high watermark while this one waited.
            self.high_watermarks[key] = max(offset + 1, self.high_watermarks.get(key, 0))
        return records
