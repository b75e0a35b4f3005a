"""One session table per group, two-phase commit within one configuration, and delayed handoffs.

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


class ShardController:
    """Store only the changes, and derive the configurations from them again after a restart."""

    def __init__(self):
        self.restore([])

    def snapshot(self):
        return copy.deepcopy(self.changes)

    def restore(self, state):
        self.changes, self.configs, self.answers = [], [EMPTY], {}
        for command in state:
            self.apply(command)

    def apply(self, command):
        if command[0] == "query":
            latest = len(self.configs) - 1
            return copy.deepcopy(self.configs[latest if command[1] is None else min(command[1], latest)])
        if command[1] not in self.answers:
            self.changes.append(copy.deepcopy(command))
            self.answers[command[1]] = self.change(command)
        return copy.deepcopy(self.answers[command[1]])

    def change(self, command):
        groups, shards = set(self.configs[-1]["groups"]), list(self.configs[-1]["shards"])
        match command:
            case ["join", _, names] if groups.isdisjoint(names):
                groups |= set(names)
            case ["leave", _, names] if set(names) < groups:
                groups -= set(names)
            case ["move", _, shard, group] if 0 <= shard < NUM_SHARDS and group in groups:
                shards[shard] = group
            case _:
                return {"error": f"cannot {command[0]} {command[2:]}"}
        if command[0] != "move":
            shards = self.balance(shards, sorted(groups))
        self.configs.append({"number": len(self.configs), "groups": sorted(groups), "shards": shards})
        return self.configs[-1]

    def balance(self, shards, groups):
        share, extra = divmod(NUM_SHARDS, len(groups))
        result = [None] * NUM_SHARDS
        for shard, owner in enumerate(shards):
            if owner in groups and result.count(owner) < share + (extra > 0):
                extra -= result.count(owner) == share
                result[shard] = owner
        for shard in range(NUM_SHARDS):
            result[shard] = result[shard] or min(groups, key=result.count)
        return result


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
    """Keep one table of data and one of sessions. Adopt a configuration only when nothing is prepared."""

    def __init__(self, group):
        self.group = group
        self.config = EMPTY
        self.pending = None
        self.data = {}
        self.sessions = {}
        self.awaited = []
        self.outgoing = {}
        self.prepared = {}
        self.records = {}

    def do_status(self):
        return {
            "number": self.config["number"],
            "ready": not self.awaited and not self.pending,
            "outgoing": self.outgoing,
            "prepared": {attempt: entry["coordinator"] for attempt, entry in self.prepared.items()},
        }

    def do_adopt(self, config):
        if config["number"] == self.config["number"] + 1 and not self.awaited:
            self.pending = config
            self.switch()
            return True
        return False

    def switch(self):
        if self.prepared or not self.pending:
            return
        config, self.pending = self.pending, None
        for shard, (old, new) in enumerate(zip(self.config["shards"], config["shards"], strict=True)):
            if old == self.group != new:
                data = {key: self.data.pop(key) for key in sorted(self.data) if shard_of(key) == shard}
                parcel = [config["number"], shard, data, copy.deepcopy(self.sessions)]
                self.outgoing[f"{shard}/{config['number']}"] = [new, parcel]
            elif new == self.group and old not in (None, new):
                self.awaited.append(shard)
        self.config = config

    def remember(self, client, sequence, results):
        if sequence > self.sessions.get(client, [0])[0]:
            self.sessions[client] = [sequence, results]

    def do_install(self, number, shard, data, sessions):
        if number == self.config["number"] and shard in self.awaited:
            self.awaited.remove(shard)
            self.data.update(data)
            for client, session in sessions.items():
                self.remember(client, *session)
        return number <= self.config["number"]

    def do_delete(self, move):
        self.outgoing.pop(move, None)

    def obstacle(self, client, sequence, operations):
        shards = shards_of(operations)
        if any(self.config["shards"][shard] != self.group or shard in self.awaited for shard in shards):
            return ["retry"]
        latest, results = self.sessions.get(client, [0, None])
        if sequence <= latest:
            return ["done", results if sequence == latest else None]
        if any(set(shards) & set(shards_of(entry["operations"])) for entry in self.prepared.values()):
            return ["retry"]
        return None

    def do_execute(self, client, sequence, operations):
        if obstacle := self.obstacle(client, sequence, operations):
            return obstacle
        results = run(self.data, operations)
        self.remember(client, sequence, results)
        return ["done", results]

    def do_prepare(self, attempt, coordinator, number, client, sequence, operations):
        if attempt not in self.prepared:
            if attempt in self.records or self.pending or number != self.config["number"]:
                return ["retry"]
            if obstacle := self.obstacle(client, sequence, operations):
                return obstacle
            entry = {"coordinator": coordinator, "client": client, "sequence": sequence, "operations": operations}
            self.prepared[attempt] = entry
        return ["prepared", run(copy.deepcopy(self.data), operations)]

    def do_decide(self, attempt, results):
        """Record the results of a commit, or None for an abort."""
        results = self.records.setdefault(attempt, results)
        entry = self.prepared.pop(attempt, None)
        if entry and results is not None:
            run(self.data, entry["operations"])
            self.remember(entry["client"], entry["sequence"], results)
        self.switch()
        return ["decided", results]


class Agent(Caller):
    async def on_start(self, ctx):
        self.prepare(ctx)
        self.group = group_of(ctx.me)
        seen = {}
        while True:
            if status := await self.ask(self.group, ["status"], read_only=True):
                for move, (target, parcel) in sorted(status["outgoing"].items()):
                    self.background(ctx, move, self.push, move, target, parcel)
                for attempt, coordinator in sorted(status["prepared"].items()):
                    if ctx.now() - seen.setdefault(attempt, ctx.now()) > 0.7:
                        self.background(ctx, attempt, self.recover, attempt, coordinator)
                if status["ready"]:
                    self.background(ctx, "advance", self.advance, status["number"] + 1)
            await ctx.sleep(0.1)

    async def advance(self, number):
        config = await self.ask(CONTROLLER, ["query", number], read_only=True)
        if config and config["number"] == number:
            await self.ask(self.group, ["adopt", config])

    async def push(self, move, target, parcel):
        if await self.ask(target, ["install", *parcel]):
            await self.ask(self.group, ["delete", move])

    async def recover(self, attempt, coordinator):
        if answer := await self.ask(coordinator, ["decide", attempt, None]):
            await self.ask(self.group, ["decide", attempt, answer[1]])


class Router(Caller):
    async def on_start(self, ctx):
        self.prepare(ctx)
        while True:
            await self.refresh()
            await ctx.sleep(0.3)

    async def on_store_request(self, message, sender, ctx):
        deadline = ctx.now() + 0.9
        while ctx.now() < deadline:
            if self.config["number"]:
                results = await self.attempt(ctx, message.client, message.sequence, message.operations)
                if results is not None:
                    ctx.reply(message, StoreResponse(results))
                    return
            await ctx.sleep(ctx.random.uniform(0.03, 0.2))

    async def attempt(self, ctx, client, sequence, operations):
        config = self.config
        owners = [config["shards"][shard_of(operation[1])] for operation in operations]
        groups = sorted(set(owners))
        if len(groups) == 1:
            answer = await self.ask(groups[0], ["execute", client, sequence, operations])
            return answer[1] if answer and answer[0] == "done" else None
        attempt = f"{ctx.me}/{ctx.now()}/{ctx.random.random()}"
        votes, results = {}, None
        for group in groups:
            own = [operation for operation, owner in zip(operations, owners, strict=True) if owner == group]
            answer = await self.ask(group, ["prepare", attempt, groups[0], config["number"], client, sequence, own])
            if answer and answer[0] != "prepared" and not votes:
                return answer[1] if answer[0] == "done" else None
            if not answer or answer[0] != "prepared":
                break
            votes[group] = iter(answer[1])
        else:
            results = [next(votes[owner]) for owner in owners]
        decision = await self.ask(groups[0], ["decide", attempt, results])
        if not decision:
            return None
        for group in groups[1 : len(votes) + 1]:
            await self.ask(group, ["decide", attempt, decision[1]])
        return decision[1]
