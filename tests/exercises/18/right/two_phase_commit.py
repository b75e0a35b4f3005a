"""Pulls shards from their old owners, and runs transactions with two-phase commit, aborts and retries.

Sessions belong to a group and are merged on arrival. All participants of a transaction must be in the same
configuration, and a group finishes its prepared transactions before it adopts the next one.
"""

import contextlib
import copy
import importlib

from labsupport import Node
from labsupport.lessons.l18_sharded_store.contract import CONTROLLER, NUM_SHARDS, StoreResponse, group_of, shard_of
from labsupport.lessons.l18_sharded_store.groups import GroupClient, GroupMember
from labsupport.lessons.l18_sharded_store.supplied_raft import SuppliedRaft

Controller = importlib.import_module("tests.exercises.18.right.ordered_locks").Controller
ABORT = {"commit": False}


class Store:
    def __init__(self, group):
        self.group = group
        self.config = {"number": 0, "shards": [None] * NUM_SHARDS}
        self.data = {}
        self.sessions = {}
        self.missing = {}  # This maps each awaited shard to its old owner.
        self.frozen = {}
        self.prepared = {}
        self.decisions = {}
        self.finished = []
        self.is_draining = False

    def apply(self, command):
        name, *arguments = copy.deepcopy(command)
        return copy.deepcopy(getattr(self, name)(*arguments))

    def snapshot(self):
        return copy.deepcopy(vars(self))

    def restore(self, state):
        vars(self).update(copy.deepcopy(state))

    def status(self):
        return {
            "number": self.config["number"],
            "missing": self.missing,
            "frozen": [[name, part["to"]] for name, part in self.frozen.items()],
            "prepared": {attempt: entry["home"] for attempt, entry in self.prepared.items()},
        }

    def must_drain(self):
        return bool(self.prepared)

    def configure(self, config):
        if config["number"] != self.config["number"] + 1 or self.missing:
            return
        self.is_draining = self.must_drain()
        if self.is_draining:
            return
        for shard, (old, new) in enumerate(zip(self.config["shards"], config["shards"])):
            if old == self.group != new:
                data = {key: self.data.pop(key) for key in list(self.data) if shard_of(key) == shard}
                part = {"to": new, "data": data, "sessions": copy.deepcopy(self.sessions)}
                self.frozen[f"{config['number']}/{shard}"] = part
            elif new == self.group != old and old is not None:
                self.missing[str(shard)] = old
        self.config = config

    def fetch(self, number, shard):
        return self.frozen.get(f"{number}/{shard}")

    def install(self, number, shard, part):
        if number == self.config["number"] and self.missing.pop(shard, None):
            self.data.update(part["data"])
            self.merge_sessions(part["sessions"])

    def merge_sessions(self, sessions):
        for client, session in sessions.items():
            self.record(client, *session)

    def discard(self, name):
        self.frozen.pop(name, None)

    def record(self, client, sequence, results):
        if sequence > self.sessions.get(client, [0])[0]:
            self.sessions[client] = [sequence, results]

    def owns(self, key):
        return self.config["shards"][shard_of(key)] == self.group and str(shard_of(key)) not in self.missing

    def locked_keys(self, entry):
        return [operation[1] for operation in entry["operations"]]

    def obstacle(self, client, sequence, operations):
        latest, results = self.sessions.get(client, [0, None])
        if sequence <= latest:
            return {"status": "done", "results": results if sequence == latest else None}
        locked = {key for entry in self.prepared.values() for key in self.locked_keys(entry)}
        if any(operation[1] in locked for operation in operations):
            return {"status": "locked"}
        return None

    def evaluate(self, operations, data):
        results = []
        for kind, key, *value in operations:
            data.setdefault(key, []).extend(value)
            results.append(list(data[key]) if kind == "read" else None)
        return results

    def execute(self, client, sequence, operations):
        if not all(self.owns(operation[1]) for operation in operations):
            return {"status": "wrong group"}
        if obstacle := self.obstacle(client, sequence, operations):
            return obstacle
        results = self.evaluate(operations, self.data)
        self.record(client, sequence, results)
        return {"status": "done", "results": results}

    def prepare(self, attempt, number, home, client, sequence, operations):
        if attempt in self.finished or number != self.config["number"] or self.missing or self.is_draining:
            return {"status": "wrong group"}
        if attempt not in self.prepared:
            if obstacle := self.obstacle(client, sequence, operations):
                return obstacle
            self.prepared[attempt] = {"home": home, "client": client, "sequence": sequence, "operations": operations}
        return {"status": "prepared", "results": self.evaluate(operations, copy.deepcopy(self.data))}

    def decide(self, attempt, decision):
        return self.decisions.setdefault(attempt, decision)

    def finish(self, attempt, decision):
        entry = self.prepared.pop(attempt, None)
        if attempt not in self.finished:
            self.finished.append(attempt)
        if entry and decision["commit"]:
            self.evaluate(entry["operations"], self.data)
            self.record(entry["client"], entry["sequence"], decision["results"])


class Server(GroupMember, SuppliedRaft):
    def create_state_machine(self, group):
        return Store(group)


class Agent(Node):
    async def on_start(self, ctx):
        self.groups = GroupClient(ctx)
        self.group = group_of(ctx.me)
        ages = {}
        while True:
            with contextlib.suppress(TimeoutError):
                status = await self.groups.submit(self.group, ["status"], read_only=True)
                ages = {attempt: ages.get(attempt, 0) + 1 for attempt in status["prepared"]}
                tasks = [(self.configure, status["number"])]
                tasks += [(self.pull, status["number"], shard, old) for shard, old in status["missing"].items()]
                tasks += [(self.collect, name, new) for name, new in status["frozen"]]
                tasks += [(self.resolve, one, home) for one, home in status["prepared"].items() if ages[one] > 3]
                for task in tasks:
                    ctx.spawn(self.try_once(*task))
            await ctx.sleep(0.25)

    async def try_once(self, task, *arguments):
        with contextlib.suppress(TimeoutError):
            await task(*arguments)

    async def configure(self, number):
        config = await self.groups.submit(CONTROLLER, ["query", number + 1], read_only=True)
        if config["number"] > number:
            await self.groups.submit(self.group, ["configure", config])

    async def pull(self, number, shard, old):
        if part := await self.groups.submit(old, ["fetch", number, shard], read_only=True):
            await self.groups.submit(self.group, ["install", number, shard, part])

    async def collect(self, name, new):
        number, shard = name.split("/")
        status = await self.groups.submit(new, ["status"], read_only=True)
        if status["number"] > int(number) or (status["number"] == int(number) and shard not in status["missing"]):
            await self.groups.submit(self.group, ["discard", name])

    async def resolve(self, attempt, home):
        decision = await self.groups.submit(home, ["decide", attempt, ABORT])
        await self.groups.submit(self.group, ["finish", attempt, decision])


class Router(Node):
    def on_start(self, ctx):
        self.groups = GroupClient(ctx)
        self.config = {"number": 0, "shards": [None] * NUM_SHARDS}

    async def on_store_request(self, message, sender, ctx):
        deadline = ctx.now() + 1.0
        while ctx.now() < deadline:
            response = {"status": "timeout"}
            with contextlib.suppress(TimeoutError):
                response = await self.attempt(message, ctx)
            if response["status"] == "done":
                if response["results"] is not None:
                    ctx.reply(message, StoreResponse(response["results"]))
                return
            if response["status"] != "locked":
                with contextlib.suppress(TimeoutError):
                    self.config = await self.groups.submit(CONTROLLER, ["query", None], read_only=True)
            await ctx.sleep(ctx.random.uniform(0.02, 0.15))

    async def attempt(self, message, ctx):
        number = self.config["number"]
        owners = [self.config["shards"][shard_of(operation[1])] for operation in message.operations]
        groups = list(dict.fromkeys(owners))
        if None in groups:
            return {"status": "wrong group"}
        if len(groups) == 1:
            return await self.groups.submit(
                groups[0], ["execute", message.client, message.sequence, message.operations]
            )
        attempt = f"{ctx.me}-{ctx.random.getrandbits(48):x}"
        results = [None] * len(owners)
        for position, group in enumerate(groups):
            indexes = [index for index, owner in enumerate(owners) if owner == group]
            operations = [message.operations[index] for index in indexes]
            command = ["prepare", attempt, number, groups[0], message.client, message.sequence, operations]
            vote = await self.groups.submit(group, command)
            if vote["status"] != "prepared":
                await self.announce(attempt, ABORT, groups[:position])
                return vote
            for index, result in zip(indexes, vote["results"]):
                results[index] = result
        decision = await self.decide(attempt, {"commit": True, "results": results}, groups[0], ctx)
        await self.announce(attempt, decision, groups)
        return {"status": "done", "results": results} if decision["commit"] else {"status": "locked"}

    async def decide(self, attempt, decision, home, ctx):
        while True:
            with contextlib.suppress(TimeoutError):
                return await self.groups.submit(home, ["decide", attempt, decision])

    async def announce(self, attempt, decision, groups):
        for group in groups:
            # The agent of a group that misses this message asks for the decision.
            with contextlib.suppress(TimeoutError):
                await self.groups.submit(group, ["finish", attempt, decision])
