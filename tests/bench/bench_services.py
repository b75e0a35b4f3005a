"""Compare each service with its bare server programs, started directly with the same settings.

The two sides take turns in one process. For every system, the benchmark measures the time from the start to the first
response, the memory of all its processes, and the time to stop. For clusters with leader failover, it also measures the
time from killing the leader to the next acknowledged write. The part "stores" compares starting the four stores of
lesson 08 concurrently with starting the slowest of them alone.

To run one part: ``bench services/kafka3`` or ``bench services/stores``. gRPC and Thrift are not included, because their
servers are the learner's own Python code.
"""

from __future__ import annotations

import contextlib
import functools
import statistics
import time
from collections.abc import Callable, Iterator

import psutil

from labsupport.services import (
    Cassandra,
    CeleryWorkers,
    DynamoDB,
    Etcd,
    Gearman,
    Kafka,
    Nats,
    RabbitMQ,
    Redis,
    Service,
    Spark,
    ZooKeeper,
    start_all,
)
from tests.bench import failovers, floors_by_hand, floors_planned, pictures
from tests.bench.floors_by_hand import Bare

ROUNDS, QUICK_ROUNDS = 11, 5
FAILOVERS, QUICK_FAILOVERS = 5, 1
# These factors multiply the number of rounds where a median would otherwise be too noisy for the goal of 10%. Some
# startup times are very short or vary widely. Those of etcd and of a NATS cluster are dominated by a randomized
# election timeout, and that of the stores depends on the timing of Cassandra's gossip.
ROUND_MULTIPLIERS: dict[object, int] = {
    (Nats, 1): 4,
    (Redis, 1): 2,
    (Gearman, 1): 4,
    (DynamoDB, 1): 4,
    (RabbitMQ, 3): 2,
    (Nats, 3): 20,
    (Etcd, 3): 30,
    (Etcd, 1): 25,
    "stores": 2,
}
GOAL = 1.10
CASES = [(kind, nodes) for kind in (Nats, Redis, Etcd, RabbitMQ, ZooKeeper, Kafka) for nodes in (1, 3)]
CASES += [(Cassandra, 1), (DynamoDB, 1), (Gearman, 1), (Spark, 2), (CeleryWorkers, 2)]
STORES = [(Redis, 3), (Etcd, 3), (Cassandra, 1), (DynamoDB, 1)]  # Lesson 08 uses these stores.
START, MEMORY, FAILOVER, STOP = "startup time", "memory", "failover time", "shutdown time"
picture = functools.partial(pictures.compare, measures=(START, MEMORY, FAILOVER, STOP))


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield the rows of each system whose name plus node count contains `part`, and those of the part "stores"."""
    for kind, nodes in CASES:
        if part.lower() in f"{kind.__name__}{nodes}".lower():
            yield from _rows_or_error(_name(kind, nodes), functools.partial(_system, kind, nodes, quick))
    if part in ("", "stores"):
        yield from _rows_or_error("stores", functools.partial(_stores, quick))


def _name(kind: type, nodes: int) -> str:
    return f"{kind.__name__} × {nodes}"


def _rows_or_error(name: str, measure: Callable[[], Iterator[dict]]) -> Iterator[dict]:
    """Yield the rows of `measure`, or a row with its error, so that one failure does not stop the other systems."""
    try:
        yield from measure()
    except Exception as error:
        # The first two lines of an error state what happened and its likely cause.
        reason = " ".join(str(error).splitlines()[:2]) or type(error).__name__
        yield {"case": name, "value": f"failed: {reason}", "unit": "", "goal": "runs without an error", "holds": False}


def _rounds(case: object, quick: bool) -> int:
    return (QUICK_ROUNDS if quick else ROUNDS) * ROUND_MULTIPLIERS.get(case, 1)


# ---- one system


def _system(kind: type, nodes: int, quick: bool) -> Iterator[dict]:
    with contextlib.ExitStack() as dependencies:
        make = functools.partial(kind, nodes=nodes)
        if kind is CeleryWorkers:
            rabbit, redis = start_all(RabbitMQ(), Redis())
            dependencies.callback(rabbit.stop)
            dependencies.callback(redis.stop)
            make = functools.partial(kind, nodes=nodes, broker=rabbit, backend=redis)
        sides = functools.partial(_start_bare, make), functools.partial(_start_service, make)
        for side in sides:  # Warm up: load the programs, start the reaper and fill the caches.
            with side():
                pass
        rounds = _rounds((kind, nodes), quick)
        (bare_starts, bare_memory, bare_stops), (starts, memory, stops) = _alternate(sides, rounds, _lifecycle)
        name = _name(kind, nodes)
        yield _row(f"{name}: {START}", "ms", starts, bare_starts, goal=True)
        yield _row(f"{name}: {MEMORY}", "MiB", memory, bare_memory)
        yield _row(f"{name}: {STOP}", "ms", stops, bare_stops)
        if nodes > 1 and kind in failovers.SYSTEMS:
            rounds = QUICK_FAILOVERS if quick else FAILOVERS
            (bare_times,), (times,) = _alternate(sides, rounds, functools.partial(_failover, kind))
            yield _row(f"{name}: {FAILOVER}", "ms", times, bare_times)


@contextlib.contextmanager
def _start_bare(make: Callable[[], Service]) -> Iterator[tuple[Bare, float]]:
    """Start the bare programs. Yield them and the milliseconds until they responded."""
    bare, service = Bare(), make()
    try:
        by_hand = floors_by_hand.FLOORS.get(type(service))
        timed = by_hand(bare, service.size) if by_hand else floors_planned.floor(service, bare)
        began = time.perf_counter()
        timed()
        yield bare, (time.perf_counter() - began) * 1000
    finally:
        bare.stop()


class _ServiceAdapter:
    """An adapter that gives a `Service` the same interface as `Bare`."""

    def __init__(self, service: Service) -> None:
        self.service = service
        self.nodes = {node.name: node.port for node in service.nodes}
        self.password = service.password
        self.stop = service.stop

    def pids(self) -> list[int]:
        return [node.pid for node in [*self.service._nodes, *self.service._others]]

    def kill(self, index: int) -> None:
        self.service.nodes[index].kill()


@contextlib.contextmanager
def _start_service(make: Callable[[], Service]) -> Iterator[tuple[_ServiceAdapter, float]]:
    service = make()
    began = time.perf_counter()
    with service:
        yield _ServiceAdapter(service), (time.perf_counter() - began) * 1000


def _alternate(sides: tuple, rounds: int, measure: Callable) -> list[list[tuple]]:
    """Measure both sides in each round, alternating which goes first. Return one series per side and metric."""
    found = [], []
    for turn in range(rounds):
        for side in (0, 1)[:: 1 if turn % 2 else -1]:
            with sides[side]() as started:
                found[side].append(measure(*started))
    return [list(zip(*numbers, strict=True)) for numbers in found]


def _lifecycle(started: Bare | _ServiceAdapter, start_ms: float) -> tuple[float, float, float]:
    """Return the startup time in ms, the memory in MiB and the shutdown time in ms. This stops the system."""
    memory = _memory_mb(started.pids())
    began = time.perf_counter()
    started.stop()
    return start_ms, memory, (time.perf_counter() - began) * 1000


def _failover(kind: type, started: Bare | _ServiceAdapter, _start_ms: float) -> tuple[float]:
    ports = list(started.nodes.values())
    return (failovers.failover_ms(kind, ports, started.password, started.kill),)


def _memory_mb(pids: list[int]) -> float:
    """Return the memory of these processes and their descendants in MiB: the PSS on Linux, and the RSS elsewhere."""
    total = 0
    for pid in pids:
        for process in (psutil.Process(pid), *psutil.Process(pid).children(recursive=True)):
            with contextlib.suppress(psutil.NoSuchProcess):
                usage = process.memory_full_info()
                total += getattr(usage, "pss", usage.rss)
    return total / 2**20


# ---- several at once


def _stores(quick: bool) -> Iterator[dict]:
    """Yield the time to start lesson 08's four stores concurrently, with the slowest store alone as the baseline."""

    def startup_ms(*cases: tuple[type, int]) -> float:
        services = [kind(nodes=nodes) for kind, nodes in cases]
        began = time.perf_counter()
        start_all(*services)
        elapsed_ms = (time.perf_counter() - began) * 1000
        for service in services:
            service.stop()
        return elapsed_ms

    startup_ms(*STORES)
    together: list[float] = []
    alone: dict[tuple[type, int], list[float]] = {store: [] for store in STORES}
    for _ in range(_rounds("stores", quick)):
        together.append(startup_ms(*STORES))
        for store in STORES:
            alone[store].append(startup_ms(store))
    slowest = max(STORES, key=lambda store: statistics.median(alone[store]))
    names = [_name(*store) for store in STORES]
    row = _row(f"{', '.join(names)} at once: {START}", "ms", together, alone[slowest], goal=True)
    yield {**row, "baseline": f"{_name(*slowest)} alone", "goal": f"at most {GOAL} times the slowest alone"}


def _row(case: str, unit: str, values: list[float], baselines: list[float], *, goal: bool = False) -> dict:
    value, baseline = statistics.median(values), statistics.median(baselines)
    row = {
        "case": case,
        "value": round(value, 1),
        "unit": unit,
        "baseline": "the bare program",
        "baseline_value": round(baseline, 1),
        "ratio": round(value / baseline, 3),
    }
    target = {"goal": f"at most {GOAL} times the bare program", "holds": value <= GOAL * baseline}
    return {**row, **(target if goal else {})}
