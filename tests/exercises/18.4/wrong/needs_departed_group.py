"""Keeps each transaction record in a fixed group, and looks it up only after a request has met one of the locks.

The locks move with their shard, but they name the group that has the record, which may have been shut down by then.
"""

import contextlib
import importlib

base = importlib.import_module("tests.exercises.18.right.pull_and_records")
Controller = base.Controller


class Store(base.ShardStore):
    def __init__(self, group):
        super().__init__(group)
        self.records = {}
        self.contended = []

    def do_record(self, attempt, results):
        """Record the results of a commit, or None for an abort."""
        return self.records.setdefault(attempt, results)

    def obstacle(self, shard, client, sequence, operations):
        obstacle = super().obstacle(shard, client, sequence, operations)
        if obstacle == ["locked"]:
            self.contended = sorted({*self.contended, *self.shards[shard]["prepared"]})
        return obstacle

    def do_is_contended(self, attempt):
        return attempt in self.contended


class Server(base.Server):
    def create_state_machine(self, group):
        return Store(group)


class Agent(base.Agent):
    async def recover(self, ctx, shard, attempt, home):
        if not await self.ask(self.group, ["is_contended", attempt], read_only=True):
            return
        with contextlib.suppress(TimeoutError):
            results = await self.groups.submit(home, ["record", attempt, None])
            await self.at_shard(ctx, shard, "decide", attempt, results is not None, results)


class Router(base.Router):
    async def attempt(self, ctx, client, sequence, operations):
        shards = base.shards_of(operations)
        if len(shards) == 1:
            return await super().attempt(ctx, client, sequence, operations)
        if not self.config["number"]:
            await self.refresh()
            return None
        home = self.config["shards"][shards[0]]
        attempt = f"{ctx.me}/{ctx.now()}/{ctx.random.random()}"
        votes = {}
        for shard in shards:
            own = base.part(operations, shard)
            answer = await self.at_shard(ctx, shard, "prepare", attempt, home, client, sequence, own)
            if answer[0] != "prepared":
                if not votes:
                    return answer[1] if answer[0] == "done" else None
                break
            votes[shard] = answer[1]
        results = base.merge(operations, votes) if len(votes) == len(shards) else None
        results = await self.groups.submit(home, ["record", attempt, results])
        for shard in votes:
            await self.at_shard(ctx, shard, "decide", attempt, results is not None, results)
        return results
