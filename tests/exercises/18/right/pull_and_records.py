"""Pull handoffs for each shard on its own, key locks, and two-phase commit with records that move.

Model-written from the notebook alone.
"""

import contextlib
import copy

from labsupport import Node
from labsupport.lessons.l18_sharded_store.contract import CONTROLLER, NUM_SHARDS, StoreResponse, group_of, shard_of
from labsupport.lessons.l18_sharded_store.groups import GroupClient, GroupMember
from labsupport.lessons.l18_sharded_store.supplied_raft import SuppliedRaft

EMPTY = {"number": 0, "groups": [], "shards": [None] * NUM_SHARDS}


class Machine:
    """A state machine whose attributes are JSON values, with one method for each command."""

    def apply(self, command):
        return copy.deepcopy(getattr(self, "do_" + command[0])(*copy.deepcopy(command[1:])))

    def snapshot(self):
        return copy.deepcopy(vars(self))

    def restore(self, state):
        vars(self).update(copy.deepcopy(state))


class ShardController(Machine):
    def __init__(self):
        self.configs = [EMPTY]
        self.answers = {}

    def do_query(self, number):
        if number is None or number >= len(self.configs):
            return self.configs[-1]
        return self.configs[number]

    def once(self, request_id, groups, shards, valid):
        if request_id not in self.answers:
            if valid:
                self.configs.append({"number": len(self.configs), "groups": groups, "shards": shards()})
            self.answers[request_id] = self.configs[-1] if valid else {"error": "invalid"}
        return self.answers[request_id]

    def do_join(self, request_id, names):
        old = self.configs[-1]
        groups = sorted(old["groups"] + names)
        valid = not any(name in old["groups"] for name in names)
        return self.once(request_id, groups, lambda: self.balance(list(old["shards"]), groups), valid)

    def do_leave(self, request_id, names):
        old = self.configs[-1]
        groups = [group for group in old["groups"] if group not in names]
        valid = groups and all(name in old["groups"] for name in names)
        return self.once(request_id, groups, lambda: self.balance(list(old["shards"]), groups), valid)

    def do_move(self, request_id, shard, group):
        old = self.configs[-1]
        valid = shard in range(NUM_SHARDS) and group in old["groups"]
        shards = [group if index == shard else owner for index, owner in enumerate(old["shards"])]
        return self.once(request_id, old["groups"], lambda: shards, valid)

    def balance(self, shards, groups):
        for shard in range(NUM_SHARDS):
            if shards[shard] not in groups:
                shards[shard] = min(groups, key=shards.count)
        while True:
            most, least = max(groups, key=shards.count), min(groups, key=shards.count)
            if shards.count(most) - shards.count(least) <= 1:
                return shards
            shards[shards.index(most)] = least


class Controller(GroupMember, SuppliedRaft):
    def create_state_machine(self, group):
        return ShardController()


class Server(GroupMember, SuppliedRaft):
    def create_state_machine(self, group):
        return ShardStore(group)


def run(data, operations):
    results = []
    for operation in operations:
        if operation[0] == "append":
            data.setdefault(operation[1], []).append(operation[2])
            results.append(None)
        else:
            results.append(list(data.get(operation[1], [])))
    return results


def shards_of(operations):
    return sorted({shard_of(operation[1]) for operation in operations})


def part(operations, shard):
    return [operation for operation in operations if shard_of(operation[1]) == shard]


def merge(operations, by_shard):
    remaining = {int(shard): iter(results) for shard, results in by_shard.items()}
    return [next(remaining[shard_of(operation[1])]) for operation in operations]


class Caller(Node):
    """What agents and routers have in common."""

    def prepare(self, ctx):
        self.groups = GroupClient(ctx)
        self.config = EMPTY
        self.busy = set()

    async def ask(self, group, command, read_only=False):
        with contextlib.suppress(TimeoutError):
            return await self.groups.submit(group, command, read_only=read_only)
        return None

    def background(self, ctx, name, function, *arguments):
        async def task():
            await function(*arguments)
            self.busy.discard(name)

        if name not in self.busy:
            self.busy.add(name)
            ctx.spawn(task())

    async def refresh(self):
        config = await self.ask(CONTROLLER, ["query", None], read_only=True)
        if config and config["number"] > self.config["number"]:
            self.config = config

    async def at_shard(self, ctx, shard, name, *arguments):
        """Submit a command to the shard's owner. Raise TimeoutError after a few attempts."""
        for _ in range(6):
            owner = self.config["shards"][shard]
            answer = owner and await self.ask(owner, [name, str(shard), *arguments])
            if answer and answer[0] != "elsewhere":
                return answer
            self.background(ctx, "refresh", self.refresh)
            await ctx.sleep(0.08)
        raise TimeoutError


class ShardStore(Machine):
    """Adopt configurations at once. Each shard then follows its own chain of owners."""

    def __init__(self, group):
        self.group = group
        self.owners = [EMPTY["shards"]]
        self.shards = {}
        self.wanted = {}
        self.frozen = {}
        self.receipts = {}

    def do_status(self):
        prepared = [
            [int(shard), attempt, entry["primary"]]
            for shard, state in sorted(self.shards.items())
            for attempt, entry in sorted(state["prepared"].items())
        ]
        return {"next": len(self.owners), "wanted": self.wanted, "receipts": self.receipts, "prepared": prepared}

    def do_adopt(self, config):
        number = config["number"]
        if number != len(self.owners):
            return
        self.owners.append(config["shards"])
        for shard in range(NUM_SHARDS):
            old, new = self.owners[-2][shard], self.owners[-1][shard]
            if old is None and new == self.group:
                self.shards[str(shard)] = {"data": {}, "sessions": {}, "prepared": {}, "records": {}}
            elif old != self.group == new:
                self.wanted[f"{shard}/{number}"] = old
            elif new != self.group and str(shard) in self.shards:
                self.frozen[f"{shard}/{number}"] = self.shards.pop(str(shard))

    def do_fetch(self, move):
        return self.frozen.get(move)

    def do_install(self, move, state):
        if move not in self.wanted:
            return
        self.receipts[move] = self.wanted.pop(move)
        shard, number = move.split("/")
        for later in range(int(number), len(self.owners)):
            if self.owners[later][int(shard)] != self.group:
                self.frozen[f"{shard}/{later}"] = state
                return
        self.shards[shard] = state

    def do_delete(self, move):
        self.frozen.pop(move, None)
        return True

    def do_forget(self, move):
        self.receipts.pop(move, None)

    def obstacle(self, shard, client, sequence, operations):
        if shard not in self.shards:
            return ["elsewhere"]
        state = self.shards[shard]
        latest, results = state["sessions"].get(client, [0, None])
        if sequence <= latest:
            return ["done", results if sequence == latest else None]
        locked = {operation[1] for entry in state["prepared"].values() for operation in entry["operations"]}
        if any(operation[1] in locked for operation in operations):
            return ["locked"]
        return None

    def do_execute(self, shard, client, sequence, operations):
        if obstacle := self.obstacle(shard, client, sequence, operations):
            return obstacle
        results = run(self.shards[shard]["data"], operations)
        self.shards[shard]["sessions"][client] = [sequence, results]
        return ["done", results]

    def do_prepare(self, shard, attempt, primary, client, sequence, operations):
        if shard not in self.shards:
            return ["elsewhere"]
        state = self.shards[shard]
        if attempt in state["records"]:
            return ["locked"]
        if attempt not in state["prepared"]:
            if obstacle := self.obstacle(shard, client, sequence, operations):
                return obstacle
            entry = {"primary": primary, "client": client, "sequence": sequence, "operations": operations}
            state["prepared"][attempt] = entry
        return ["prepared", run(copy.deepcopy(state["data"]), operations)]

    def do_decide(self, shard, attempt, commit, results):
        if shard not in self.shards:
            return ["elsewhere"]
        state = self.shards[shard]
        commit = state["records"].setdefault(attempt, commit)
        entry = state["prepared"].pop(attempt, None)
        if entry and commit:
            run(state["data"], entry["operations"])
            if entry["sequence"] > state["sessions"].get(entry["client"], [0])[0]:
                state["sessions"][entry["client"]] = [entry["sequence"], results]
        return ["decided", commit]


class Agent(Caller):
    async def on_start(self, ctx):
        self.prepare(ctx)
        self.group = group_of(ctx.me)
        seen = {}
        while True:
            if status := await self.ask(self.group, ["status"], read_only=True):
                self.background(ctx, "advance", self.advance, status["next"])
                for move, source in sorted(status["wanted"].items()):
                    self.background(ctx, ("pull", move), self.pull, move, source)
                for move, source in sorted(status["receipts"].items()):
                    self.background(ctx, ("confirm", move), self.confirm, move, source)
                for shard, attempt, primary in status["prepared"]:
                    if ctx.now() - seen.setdefault(attempt, ctx.now()) > 1:
                        self.background(ctx, (shard, attempt), self.recover, ctx, shard, attempt, primary)
            await ctx.sleep(0.15)

    async def advance(self, number):
        while (config := await self.ask(CONTROLLER, ["query", number], read_only=True)) and config["number"] == number:
            await self.ask(self.group, ["adopt", config])
            number += 1

    async def pull(self, move, source):
        if state := await self.ask(source, ["fetch", move], read_only=True):
            await self.ask(self.group, ["install", move, state])

    async def confirm(self, move, source):
        if await self.ask(source, ["delete", move]):
            await self.ask(self.group, ["forget", move])

    async def recover(self, ctx, shard, attempt, primary):
        with contextlib.suppress(TimeoutError):
            _, commit = await self.at_shard(ctx, primary, "decide", attempt, False, None)
            await self.at_shard(ctx, shard, "decide", attempt, commit, None)


class Router(Caller):
    def on_start(self, ctx):
        self.prepare(ctx)

    async def on_store_request(self, message, sender, ctx):
        deadline = ctx.now() + 0.9
        with contextlib.suppress(TimeoutError):
            while ctx.now() < deadline:
                results = await self.attempt(ctx, message.client, message.sequence, message.operations)
                if results is not None:
                    ctx.reply(message, StoreResponse(results))
                    return
                await ctx.sleep(ctx.random.uniform(0.02, 0.2))

    async def attempt(self, ctx, client, sequence, operations):
        shards = shards_of(operations)
        primary = shards[0]
        if len(shards) == 1:
            answer = await self.at_shard(ctx, primary, "execute", client, sequence, operations)
            return answer[1] if answer[0] == "done" else None
        attempt = f"{ctx.me}/{ctx.now()}/{ctx.random.random()}"
        votes = {}
        for shard in shards:
            answer = await self.at_shard(
                ctx, shard, "prepare", attempt, primary, client, sequence, part(operations, shard)
            )
            if answer[0] != "prepared":
                if shard == primary:
                    return answer[1] if answer[0] == "done" else None
                break
            votes[shard] = answer[1]
        results = merge(operations, votes) if len(votes) == len(shards) else None
        _, commit = await self.at_shard(ctx, primary, "decide", attempt, results is not None, results)
        for shard in list(votes)[1:]:
            ctx.spawn(self.finish(ctx, shard, attempt, commit))
        return results if commit else None

    async def finish(self, ctx, shard, attempt, commit):
        with contextlib.suppress(TimeoutError):
            await self.at_shard(ctx, shard, "decide", attempt, commit, None)
