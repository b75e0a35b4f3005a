"""Measure the simulator: its speed beside SimPy, Raft schedules per minute, and how fast it finds and shrinks bugs.

All times are processor time. The baseline and the subject take turns in this process, so a busy machine slows both.
The ratios vary by about a third between runs on a virtual machine, so a single run can miss a goal.
"""

from __future__ import annotations

import importlib
import importlib.util
import json
import multiprocessing
import pathlib
import random
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from heapq import heappop, heappush
from typing import NamedTuple

import simpy

from labsupport.errors import LearnerError
from labsupport.node.contract import Node
from labsupport.node.faults import Faults
from labsupport.node.messages import message
from labsupport.sim import exhaustive, explore, swarm, watchdog
from labsupport.sim.scenario import Scenario, Tried
from labsupport.sim.world import World

ROOT = pathlib.Path(__file__).resolve().parents[2]
RAFTS = ROOT / "tests" / "sim" / "rafts"
WRONG_RAFTS = sorted(path.stem for path in (RAFTS / "wrong").glob("*.py"))
NAMES = [f"n{number}" for number in range(1, 6)]
LOSS = 0.001  # Lost tokens are never replaced, so a higher loss rate would stop the ring early.


@message
class Token:
    number: int
    holder: str
    path: list


@message
class Ask:
    number: int


@message
class Answer:
    number: int


class Ring(Node):
    """Forward each token to a peer, so that every event sends one message."""

    def on_start(self, ctx):
        for number in range(40):
            ctx.send(ctx.peers[number % 4], Token(number, ctx.me, [1, 2]))

    def on_token(self, message, sender, ctx):
        ctx.send(ctx.peers[message.number % 4], Token(message.number + 1, ctx.me, message.path))


class RpcWithAwait(Node):
    """Run one coroutine per peer, each of which sends requests one after another with `await ctx.rpc`."""

    def on_start(self, ctx):
        for peer in ctx.peers:
            ctx.spawn(self.work(peer, ctx))

    async def work(self, peer, ctx):
        number = 0
        while True:
            number += 1
            try:
                await ctx.rpc(peer, Ask(number), 0.1)
            except TimeoutError:
                continue

    def on_ask(self, message, sender, ctx):
        ctx.reply(message, Answer(message.number))


class RpcWithHandlers(Node):
    """Implement the same protocol without `await`, using a timer per request and a handler for the response."""

    def on_start(self, ctx):
        self.number = dict.fromkeys(ctx.peers, 0)
        for peer in ctx.peers:
            self.ask(peer, ctx)

    def ask(self, peer, ctx):
        self.number[peer] += 1
        ctx.send(peer, Ask(self.number[peer]))
        ctx.set_timer(peer, 0.1)

    def on_timer(self, name, ctx):
        self.ask(name, ctx)

    def on_ask(self, message, sender, ctx):
        ctx.send(sender, Answer(message.number))

    def on_answer(self, message, sender, ctx):
        if message.number == self.number[sender]:
            self.ask(sender, ctx)


class SimPyNetwork:
    """A network in SimPy's documented style: one process per message waits for the delay, then puts it in a `Store`."""

    def __init__(self, seed: int) -> None:
        self.env = simpy.Environment()
        self.random = random.Random(seed)
        self.stores = {name: simpy.Store(self.env) for name in NAMES}
        self.done, self.count, self.wanted = self.env.event(), 0, 0

    def send(self, source: str, dest: str, body: dict) -> None:
        if self.random.random() >= LOSS:
            self.env.process(self._carry(dest, source, json.dumps(body)))

    def _carry(self, dest: str, source: str, text: str):
        yield self.env.timeout(0.0001 + self.random.random() * 0.01)
        yield self.stores[dest].put((source, text))

    def receive(self, name: str):
        source, text = yield self.stores[name].get()
        self.count += 1
        if self.count == self.wanted:
            self.done.succeed()
        return source, json.loads(text)

    def run(self, wanted: int) -> None:
        self.wanted = wanted
        self.env.run(until=self.done)


def _simpy_ring(messages: int) -> None:
    network = SimPyNetwork(1)

    def node(name: str):
        peers = [other for other in NAMES if other != name]
        for number in range(40):
            network.send(name, peers[number % 4], {"type": "token", "number": number, "holder": name, "path": [1, 2]})
        while True:
            _, body = yield from network.receive(name)
            number = body["number"]
            passed = {"type": "token", "number": number + 1, "holder": name, "path": body["path"]}
            network.send(name, peers[number % 4], passed)

    for name in NAMES:
        network.env.process(node(name))
    network.run(messages)


def _simpy_rpc(messages: int) -> None:
    network = SimPyNetwork(1)
    waiting: dict[tuple[str, int], simpy.Event] = {}

    def server(name: str):
        while True:
            source, body = yield from network.receive(name)
            if body["type"] == "ask":
                network.send(name, source, {"type": "answer", "number": body["number"], "in_reply_to": body["msg_id"]})
            elif (name, body["in_reply_to"]) in waiting:
                waiting.pop((name, body["in_reply_to"])).succeed(body)

    def worker(name: str, peer: str, first: int):
        msg_id = first
        while True:
            msg_id += 4
            answered = waiting[name, msg_id] = network.env.event()
            network.send(name, peer, {"type": "ask", "number": msg_id, "msg_id": msg_id})
            yield answered | network.env.timeout(0.1)
            waiting.pop((name, msg_id), None)

    for name in NAMES:
        network.env.process(server(name))
        for first, peer in enumerate(other for other in NAMES if other != name):
            network.env.process(worker(name, peer, first))
    network.run(messages)


def _world(kind: type[Node]) -> Callable[[int], None]:
    def run(messages: int) -> None:
        World(kind, nodes=5, seed=1, faults=Faults(loss=LOSS)).run(max_events=messages)

    return run


def _rates(messages: int, rounds: int, *subjects: Callable[[int], None]) -> list[float]:
    """Return each subject's best rate in messages per CPU second, over rounds in which the subjects take turns."""
    best = [0.0] * len(subjects)
    for _ in range(rounds):
        for index, subject in enumerate(subjects):
            began = time.process_time()
            subject(messages)
            best[index] = max(best[index], messages / (time.process_time() - began))
    return best


def _speed(quick: bool) -> Iterator[dict]:
    messages, rounds = (10_000, 2) if quick else (40_000, 5)
    rate, simpy_rate = _rates(messages, rounds, _world(Ring), _simpy_ring)
    yield _row("messages with loss and JSON copies", rate, "messages/s", "SimPy", simpy_rate, 3)
    rate, simpy_rate = _rates(messages, rounds, _world(RpcWithAwait), _simpy_rpc)
    yield _row("requests with a timeout", rate, "messages/s", "SimPy", simpy_rate, 6)
    awaited, with_handlers = _rates(messages, rounds, _world(RpcWithAwait), _world(RpcWithHandlers))
    yield _row("await ctx.rpc", awaited, "messages/s", "timers and handlers", with_handlers, 1)


def _row(case: str, value: float, unit: str, baseline: str, baseline_value: float, minimum: float) -> dict:
    ratio = value / baseline_value
    return {
        "case": case,
        "value": round(value),
        "unit": unit,
        "baseline": baseline,
        "baseline_value": round(baseline_value),
        "ratio": round(ratio, 3),
        "goal": f"ratio >= {minimum}",
        "holds": ratio >= minimum,
    }


# ------------------------------------------------------------------------------------------------ Raft

# The goal is SCHEDULES_PER_MIN on a reference machine where `_bare_heap` processes REFERENCE_HEAP_RATE events per
# second. Machines differ in speed, so the goal is also stated as a ratio to `_bare_heap` in the same run. A schedule is
# one simulated run with its own seed.
SCHEDULES_PER_MIN, REFERENCE_HEAP_RATE = 10_000, 2_870_000
SCHEDULE_FAULTS = Faults(loss=0.02, duplicate=0.02, crashes_per_s=1, partitions_per_s=1)


def _load(name: str):
    if str(RAFTS) not in sys.path:
        sys.path.insert(0, str(RAFTS))
    if "/" not in name:
        return importlib.import_module(name)
    spec = importlib.util.spec_from_file_location(f"rafts_{name.replace('/', '_')}", RAFTS / f"{name}.py")
    module = sys.modules[spec.name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def _scenario(kind: type[Node], nodes: tuple[int, ...] = (3, 5)) -> Scenario:
    right, properties = _load("right"), _load("properties")
    return Scenario(kind, nodes, {"c1": right.Client, "c2": right.Client}, properties.ALL, ("leader",))


def _schedules(first_seed: int, count: int) -> float:
    """Run `count` schedules of 1,000 events, starting at the seed `first_seed`. Return the schedules per CPU second."""
    scenario = _scenario(_load("right").Raft, (5,))
    began = time.process_time()
    with watchdog.watching(scenario.kinds):
        for seed in range(first_seed, first_seed + count):
            world = World(
                scenario.kind,
                nodes=5,
                seed=seed,
                faults=SCHEDULE_FAULTS,
                clients=scenario.clients,
                properties=scenario.properties,
            )
            if world.advance(max_events=1000) is not None:
                raise AssertionError(f"false alarm for the correct Raft with seed {seed}: {world.violation}")
            world.discard()
    return count / (time.process_time() - began)


def _bare_heap(events: int) -> float:
    """Return the events per CPU second of a minimal simulator: a heap of tuples, a random delay and a function call."""
    heap = [(number, number, "n1", "n2", {}) for number in range(20)]
    next_random, turn = random.Random(1).random, 20

    def deliver(now: int, dest: str, source: str, body: dict) -> None:
        nonlocal turn
        turn += 1
        heappush(heap, (now + int(next_random() * 1000), turn, source, dest, body))

    began = time.process_time()
    for _ in range(events):
        now, _, dest, source, body = heappop(heap)
        deliver(now, dest, source, body)
    return events / (time.process_time() - began)


def _raft_speed(quick: bool) -> Iterator[dict]:
    count, rounds = (60, 1) if quick else (300, 3)
    alone, together, bare = 0.0, 0.0, 0.0
    for _ in range(rounds):
        with multiprocessing.get_context("fork").Pool(2) as pool:
            alone = max(alone, pool.apply(_schedules, (0, count)))
            bare = max(bare, pool.apply(_bare_heap, (1_000 * count,)))
            together = max(together, statistics.mean(pool.starmap(_schedules, [(0, count), (0, count)])))
    case = "five-node async Raft, 1,000 events per schedule"
    min_ratio = SCHEDULES_PER_MIN * 1_000 / 60 / REFERENCE_HEAP_RATE
    reference = f"{SCHEDULES_PER_MIN:,} per minute if a bare heap runs {REFERENCE_HEAP_RATE:,} events/s"
    goal = f"ratio >= {min_ratio:.3f}: {reference}"
    yield {**_row(case, alone * 1_000, "events/s", "a bare heap of tuples", bare, min_ratio), "goal": goal}
    per_minute = {"value": round(alone * 60), "unit": "schedules/min/core", "holds": alone * 60 >= SCHEDULES_PER_MIN}
    yield {"case": "the same in schedules per minute on this machine", **per_minute, "goal": f">= {SCHEDULES_PER_MIN}"}
    case = "the same on two cores at once, per core"
    yield _row(case, together * 60, "schedules/min/core", "one core alone", alone * 60, 0.9)


class SearchResult(NamedTuple):
    """The outcome of one random search for a bug. Times are CPU seconds."""

    find_s: float
    shrink_s: float = 0.0
    events: int = 0
    shrunk_steps: int = 0
    violated: str = ""  # This is the property's name, or empty if the search found nothing.


def _find(name: str, first_seed: int, limit_s: float) -> SearchResult:
    """Search the buggy Raft `name` for up to `limit_s`, starting at `first_seed`, and shrink the failing run."""
    scenario = _scenario(_load(f"wrong/{name}").Wrong)
    began, tried = time.process_time(), Tried()
    while tried.failed is None and time.process_time() - began < limit_s:
        swarm.search(scenario, range(first_seed + tried.schedules, first_seed + tried.schedules + 16), tried)
    find_s = time.process_time() - began
    if tried.failed is None:
        return SearchResult(find_s)
    began = time.process_time()
    shrunk = explore.of_world(tried.failed)
    return SearchResult(find_s, time.process_time() - began, tried.failed.events, len(shrunk.steps), shrunk.broken)


def _catalogue(quick: bool) -> Iterator[dict]:
    trials = 1 if quick else 5
    times, lengths = [], []
    for name in WRONG_RAFTS:
        results = [_find(name, 1_000_000 * trial, 20.0 if quick else 60.0) for trial in range(trials)]
        times.append(statistics.median(result.find_s for result in results))
        yield {
            "case": f"finds {name} at random ({results[0].violated or 'not found'}), the slowest of {trials}",
            "value": round(max(result.find_s for result in results), 2),
            "unit": "s of CPU",
            "goal": "< 60 s",
            "holds": all(result.violated and result.find_s < 60 for result in results),
        }
        # A liveness violation depends on timing, so it cannot be shrunk and has no steps.
        shrunk = [result for result in results if result.shrunk_steps]
        if shrunk:
            lengths.append(statistics.median(result.shrunk_steps for result in shrunk))
            shrink_s = max(result.shrink_s for result in shrunk)
            yield {
                "case": f"shrinks {name}, the longest of {len(shrunk)}; {shrink_s:.1f} s at most",
                "value": max(result.shrunk_steps for result in shrunk),
                "unit": "events",
                "baseline": "median before shrinking",
                "baseline_value": statistics.median(result.events for result in shrunk),
                "goal": "<= 60 in 2 s",
                "holds": all(0 < result.shrunk_steps <= 60 for result in shrunk) and shrink_s <= 2,
            }
    for case, values, unit, maximum in (
        ("time to find a bug, over all buggy Rafts", times, "s of CPU, median", 5),
        ("length after shrinking, over all buggy Rafts", lengths, "events, median", 20),
    ):
        value = round(statistics.median(values), 2)
        yield {"case": case, "value": value, "unit": unit, "goal": f"<= {maximum}", "holds": value <= maximum}


def _exhaustive() -> Iterator[dict]:
    for name in ("two_votes_in_a_term", "vote_not_saved", "votes_of_an_old_election"):
        scenario = _scenario(_load(f"wrong/{name}").Wrong)
        began = time.process_time()
        done = exhaustive.climb(scenario, states=20_000)
        yield {
            "case": f"{name} exhaustively, {done.states:,} states, {len(done.steps or [])} events",
            "value": round(time.process_time() - began, 2),
            "unit": "s of CPU",
            "goal": "< 1 s, <= 8 events",
            "holds": bool(done.steps) and len(done.steps) <= 8 and time.process_time() - began < 1,
        }


def _false_alarms(quick: bool) -> Iterator[dict]:
    runs = 100 if quick else 10_000
    scenario = _scenario(_load("right").Raft)
    tried = Tried()
    with watchdog.watching(scenario.kinds):
        swarm.search(scenario, range(runs), tried)
    false_alarm = "" if tried.failed is None else f" (then: {tried.failed.violation})"
    yield {
        "case": f"runs of the correct Raft without a false alarm{false_alarm}",
        "value": tried.schedules,
        "unit": "runs",
        "goal": f"= {runs}",
        "holds": tried.failed is None and tried.schedules == runs,
    }


DIGESTS = """
import hashlib, sys
sys.path[:0] = sys.argv[1:3]
import right, properties
from labsupport.sim import swarm
from labsupport.sim.scenario import Scenario
from labsupport.sim.world import World
kept = Scenario(right.Raft, (3, 5), {"c1": right.Client}, properties.SAFETY)
for seed in range(int(sys.argv[3])):
    nodes, faults, _ = swarm.draw(kept, seed)
    world = World(kept.kind, nodes=nodes, seed=seed, faults=faults, clients=kept.clients, properties=kept.properties)
    world.advance(max_events=200)
    print(world.trace.digest())
    world.discard()
"""


def _same_traces(quick: bool) -> Iterator[dict]:
    seeds = 50 if quick else 1000
    printed = []
    for hash_seed in ("0", "42"):
        command = [sys.executable, "-c", DIGESTS, str(RAFTS), str(ROOT), str(seeds)]
        done = subprocess.run(command, env={"PYTHONHASHSEED": hash_seed}, capture_output=True, text=True, check=True)
        printed.append(done.stdout.split())
    same = sum(a == b for a, b in zip(*printed, strict=True))
    yield {
        "case": "seeds with the same trace in two processes with two hash seeds",
        "value": same,
        "unit": "seeds",
        "goal": f"= {seeds}",
        "holds": same == seeds == len(printed[0]),
    }


PARTS = {
    "speed": _speed,
    "raft": _raft_speed,
    "exhaustive": lambda quick: _exhaustive(),
    "catalogue": _catalogue,
    "false_alarms": _false_alarms,
    "determinism": _same_traces,
}


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Measure all parts, or the one that is named."""
    if part and part not in PARTS:
        raise LearnerError(f"The benchmark worlds has no part {part!r}.", do=f"choose from {', '.join(PARTS)}")
    for name, measure in PARTS.items():
        if part in ("", name):
            yield from measure(quick)
