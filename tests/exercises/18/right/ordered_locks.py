"""Pushes shards to their new owners, and runs transactions by locking shards in order, without aborts.

This is the design of the notebook's reference solution. Many wrong answers override one of its methods.
"""

import contextlib
import copy

from labsupport import Node
from labsupport.lessons.l18_sharded_store.contract import CONTROLLER, NUM_SHARDS, StoreResponse, group_of, shard_of
from labsupport.lessons.l18_sharded_store.groups import GroupClient, GroupMember
from labsupport.lessons.l18_sharded_store.supplied_raft import SuppliedRaft

POLL_INTERVAL_S = 0.2
RETRY_PAUSE_S = 0.05
ATTEMPT_S = 1.0  # A driver gives up after this time, because the client or an agent will start another one.
RECOVERY_AFTER_S = 0.6


def initial_config():
    return {"number": 0, "groups": [], "shards": [None] * NUM_SHARDS}


class ShardController:
    """The controller's state machine: the list of all configurations."""

    def __init__(self):
        self.configs = [initial_config()]
        self.results = {}

    def apply(self, command):
        kind, *arguments = command
        if kind == "query":
            return self.query(*arguments)
        request_id, *arguments = arguments
        if request_id not in self.results:
            change = {"join": self.join, "leave": self.leave, "move": self.move}[kind]
            self.results[request_id] = change(self.configs[-1], *arguments)
        return self.results[request_id]

    def query(self, number):
        if number is None or number >= len(self.configs):
            return self.configs[-1]
        return self.configs[number]

    def join(self, config, joining):
        if any(group in config["groups"] for group in joining):
            return {"error": "a group has already joined"}
        groups = sorted(config["groups"] + joining)
        return self.add_config(groups, self.rebalance(config["shards"], groups))

    def leave(self, config, leaving):
        groups = [group for group in config["groups"] if group not in leaving]
        if not groups or any(group not in config["groups"] for group in leaving):
            return {"error": "a group is unknown, or no group would remain"}
        return self.add_config(groups, self.rebalance(config["shards"], groups))

    def move(self, config, shard, group):
        if group not in config["groups"] or shard not in range(NUM_SHARDS):
            return {"error": "the group or the shard is unknown"}
        owners = list(config["shards"])
        owners[shard] = group
        return self.add_config(config["groups"], owners)

    def add_config(self, groups, owners):
        self.configs.append({"number": len(self.configs), "groups": groups, "shards": owners})
        return self.configs[-1]

    def rank(self, owners, groups):
        """Return the groups in the order in which they get the larger targets: the fullest first."""
        return sorted(groups, key=lambda group: (-owners.count(group), group))

    def rebalance(self, owners, groups):
        """Return a balanced list of owners that differs from `owners` as little as possible."""
        share, remainder = divmod(NUM_SHARDS, len(groups))
        room = {group: share + (rank < remainder) for rank, group in enumerate(self.rank(owners, groups))}
        kept = []
        for owner in owners:
            if room.get(owner, 0) > 0:
                room[owner] -= 1
                kept.append(owner)
            else:
                kept.append(None)
        vacancies = [group for group, count in room.items() for _ in range(count)]
        return [owner or vacancies.pop() for owner in kept]

    def snapshot(self):
        return copy.deepcopy(vars(self))

    def restore(self, state):
        vars(self).update(copy.deepcopy(state))


def keys_of(request):
    return {operation[1] for operation in request["operations"]}


class ShardStore:
    """A group's state machine. A shard's data, sessions and locks form one value, so that they migrate together."""

    def __init__(self, group):
        self.group = group
        self.config = initial_config()
        self.serving = {}  # The keys are shard numbers as strings, because JSON has no other keys.
        self.incoming = []
        self.outgoing = []

    def apply(self, command):
        kind, *arguments = copy.deepcopy(command)
        return copy.deepcopy(getattr(self, f"apply_{kind}")(*arguments))

    def apply_status(self):
        return {
            "number": self.config["number"],
            "outgoing": self.outgoing,
            "pending": [request for state in self.serving.values() for request in state["locks"].values()],
        }

    def apply_adopt(self, config):
        if config["number"] == self.config["number"] + 1 and not self.incoming:
            self.switch_to(config)

    def switch_to(self, config):
        for shard, (old, new) in enumerate(zip(self.config["shards"], config["shards"], strict=True)):
            if old == self.group and new != self.group:
                state = self.freeze(shard)
                self.outgoing.append({"number": config["number"], "shard": shard, "to": new, "state": state})
            elif old is None and new == self.group:
                self.serving[str(shard)] = {"data": {}, "sessions": {}, "locks": {}}
            elif old != self.group and new == self.group:
                self.incoming.append(shard)
        self.config = config

    def freeze(self, shard):
        """Stop serving a shard, and return its state."""
        return self.serving.pop(str(shard))

    def apply_install(self, number, shard, state):
        """Install a shard if it is awaited. Return whether this group has received it, now or earlier."""
        if number == self.config["number"] and shard in self.incoming:
            self.incoming.remove(shard)
            self.serving[str(shard)] = state
        return number <= self.config["number"]

    def apply_delete(self, number, shard):
        self.outgoing = [move for move in self.outgoing if (move["number"], move["shard"]) != (number, shard)]

    def apply_lock(self, shard, request):
        if response := self.response_without_effect(shard, request):
            return response
        self.serving[str(shard)]["locks"][request["client"]] = request
        return {"status": "ok"}

    def apply_execute(self, shard, request):
        """Execute the request's operations on one shard, and release its lock there."""
        if response := self.response_without_effect(shard, request):
            return response
        state = self.serving[str(shard)]
        results = []
        for kind, key, *value in request["operations"]:
            if shard_of(key) != shard:
                results.append(None)
            elif kind == "read":
                results.append(list(state["data"].get(key, [])))
            else:
                state["data"].setdefault(key, []).extend(value)
                results.append(None)
        state["sessions"][request["client"]] = [request["sequence"], results]
        state["locks"].pop(request["client"], None)
        return {"status": "ok", "results": results}

    def response_without_effect(self, shard, request):
        """Return the response to a request that is misrouted, a duplicate or blocked. Otherwise, return None."""
        state = self.serving.get(str(shard))
        if state is None:
            return {"status": "wrong group"}
        sequence, results = state["sessions"].get(request["client"], [0, None])
        if request["sequence"] < sequence:
            return {"status": "obsolete"}
        if request["sequence"] == sequence:
            return {"status": "ok", "results": results}
        if self.is_blocked(state, request):
            return {"status": "locked"}
        return None

    def is_blocked(self, state, request):
        holders = [holder for client, holder in state["locks"].items() if client != request["client"]]
        return any(keys_of(holder) & keys_of(request) for holder in holders)

    def snapshot(self):
        return copy.deepcopy(vars(self))

    def restore(self, state):
        vars(self).update(copy.deepcopy(state))


class Controller(GroupMember, SuppliedRaft):
    def create_state_machine(self, group):
        return ShardController()


class Server(GroupMember, SuppliedRaft):
    def create_state_machine(self, group):
        return ShardStore(group)


class Driver(Node):
    """The part that routers and agents share. Every step is idempotent, so several drivers can run one request."""

    def on_start(self, ctx):
        self.groups = GroupClient(ctx)
        self.config = initial_config()

    def plan(self, request):
        """Return the steps of a request. The last shard needs no lock, because all others are locked by then."""
        shards = sorted({shard_of(key) for key in keys_of(request)})
        locks = [("lock", shard) for shard in shards[:-1]]
        return locks + [("execute", shard) for shard in reversed(shards)]

    async def run(self, request, ctx):
        """Return the request's results, or None if this attempt did not finish it."""
        results = [None] * len(request["operations"])
        for step, shard in self.plan(request):
            response = await self.submit_to_owner(step, shard, request, ctx)
            if response is None:
                return None
            for index, result in enumerate(response.get("results", [])):
                if result is not None:
                    results[index] = result
        return results

    async def submit_to_owner(self, step, shard, request, ctx):
        deadline = ctx.now() + ATTEMPT_S
        while ctx.now() < deadline:
            response = await self.try_owner(step, shard, request)
            if response["status"] == "ok":
                return response
            if response["status"] == "obsolete":
                break
            if response["status"] != "locked":
                await self.refresh(response["status"])
            await ctx.sleep(RETRY_PAUSE_S)
        return None

    async def try_owner(self, step, shard, request):
        owner = self.config["shards"][shard]
        if owner is None:
            return {"status": "no owner"}
        try:
            return await self.groups.submit(owner, [step, shard, request])
        except TimeoutError:
            return {"status": "timeout"}

    async def refresh(self, reason):
        with contextlib.suppress(TimeoutError):
            config = await self.groups.submit(CONTROLLER, ["query", None], read_only=True)
            if config["number"] > self.config["number"]:
                self.config = config


class Router(Driver):
    async def on_store_request(self, message, sender, ctx):
        request = {"client": message.client, "sequence": message.sequence, "operations": message.operations}
        results = await self.run(request, ctx)
        if results is not None:
            ctx.reply(message, StoreResponse(results))


class Agent(Driver):
    """Poll the group for unfinished work. Each task makes one attempt, and the next poll retries it."""

    async def on_start(self, ctx):
        super().on_start(ctx)
        self.group = group_of(ctx.me)
        self.waiting_since = {}
        while True:
            with contextlib.suppress(TimeoutError):
                status = await self.groups.submit(self.group, ["status"], read_only=True)
                ctx.spawn(self.adopt_next(status["number"]))
                for move in status["outgoing"]:
                    ctx.spawn(self.hand_over(move))
                self.recover(status["pending"], ctx)
            await ctx.sleep(POLL_INTERVAL_S)

    async def adopt_next(self, number):
        with contextlib.suppress(TimeoutError):
            config = await self.groups.submit(CONTROLLER, ["query", number + 1], read_only=True)
            if config["number"] > number:
                await self.groups.submit(self.group, ["adopt", config])

    async def hand_over(self, move):
        with contextlib.suppress(TimeoutError):
            if await self.groups.submit(move["to"], ["install", move["number"], move["shard"], move["state"]]):
                await self.groups.submit(self.group, ["delete", move["number"], move["shard"]])

    def recover(self, pending, ctx):
        """Run the transactions whose locks have been held for a long time, because their routers may have crashed."""
        requests = {(request["client"], request["sequence"]): request for request in pending}
        self.waiting_since = {name: self.waiting_since.get(name, ctx.now()) for name in requests}
        for name, request in requests.items():
            if ctx.now() - self.waiting_since[name] >= RECOVERY_AFTER_S:
                self.waiting_since[name] = ctx.now()
                ctx.spawn(self.run(request, ctx))
