OFFSETS_LOG = "__consumer_offsets"  # Clients never use this key, so it is free for your own records.

class Log(Node):
    def on_start(self, ctx):
        """Set up the node's state. This runs at the first start and after every restart."""
        # `self.logs` maps each key to a list of [offset, msg] records.
        self.logs = ctx.load("logs", {})
        # Starting from zero after a restart is safe if the follower ignores duplicates.
        self.high_watermarks = {}

    async def on_send(self, request, sender, ctx):
        """Append `request.msg` to the log `request.key`, and reply with SendOk."""
        offset = await self.append(request.key, request.msg, ctx)
        ctx.reply(request, SendOk(offset))

    async def append(self, key, msg, ctx):
        """Append a message to the log `key`, and return its offset."""
        log = self.logs.setdefault(key, [])
        offset = len(log)
        log.append([offset, msg])
        ctx.save(logs=self.logs)
        await self.replicate(key, ctx)
        return offset

    async def on_poll(self, request, sender, ctx):
        """Reply with PollOk, starting each log at its offset in `request.offsets`."""
        records_by_key = {}
        for key, offset in request.offsets.items():
            records = self.logs.get(key, [])
            records_by_key[key] = records[offset:]
        ctx.reply(request, PollOk(records_by_key))

    async def replicate(self, key, ctx):
        """Return the log's current records as soon as the follower has all of them."""
        records = list(self.logs.get(key, []))
        # Clients contact n2 only after n1 has failed, so n2 has no follower to wait for.
        while ctx.me == "n1" and self.high_watermarks.get(key, 0) < len(records):
            offset = self.high_watermarks.get(key, 0)
            await ctx.rpc("n2", Copy(key, records[offset]), timeout_s=0.1)
            # Another handler may have advanced the high watermark while this one waited.
            self.high_watermarks[key] = max(offset + 1, self.high_watermarks.get(key, 0))
        return records

    def on_copy(self, request, sender, ctx):
        """On the follower, store `request.record` and reply with CopyOk."""
        log = self.logs.setdefault(request.key, [])
        offset = request.record[0]
        if offset == len(log):  # A lower offset is a duplicate or a delayed request.
            log.append(request.record)
            ctx.save(logs=self.logs)
        ctx.reply(request, CopyOk())

    async def on_commit_offsets(self, request, sender, ctx):
        """Store `request.offsets`, and reply with CommitOffsetsOk."""
        raise NotImplementedError("Stage 6: Commit the offsets.")

    async def on_list_committed_offsets(self, request, sender, ctx):
        """Reply with ListCommittedOffsetsOk for `request.keys`."""
        raise NotImplementedError("Stage 6: Return the committed offsets.")
