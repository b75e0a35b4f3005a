"""Measure the linearizability checker's speed and memory, and compare its results with a brute-force checker's.

Each time is the minimum CPU time of several runs. Memory is the peak allocation for building a history and checking it.
"""

from __future__ import annotations

import heapq
import importlib.util
import pathlib
import random
import sys
import time
import tracemalloc
from collections.abc import Callable

from labsupport.checkers.linearizability import linearizable
from labsupport.node.history import Ending, History, Operation

REPEATS = 3


def simulated(size: int, *, clients: int, seed: int, cas: float = 0, crashed: float = 0) -> History:
    """Generate a linearizable history of one register.

    Each operation takes effect at a random time between its call and its return. A client starts its next operation as
    soon as the previous one returns.

    Args:
        size: The number of operations.
        clients: The number of concurrent clients.
        seed: The random seed.
        cas: The fraction of operations that are compare-and-set.
        crashed: The fraction of operations that never return.
    """
    rng = random.Random(f"bench {seed}")
    state, started, operations = None, 0, []
    # Each event is (time, phase, client, operation in progress). The phases are 0 for the call, 1 for taking effect and
    # 2 for the return. An operation in progress is [kind, value, call time, result].
    events = [(rng.expovariate(1), 0, client, None) for client in range(clients)]
    heapq.heapify(events)
    next_client = clients
    while events:
        now, phase, client, pending = heapq.heappop(events)
        if phase == 0:
            if started == size:
                continue
            started += 1
            roll = rng.random()
            if roll < cas:
                expected = state if rng.random() < 0.7 else rng.randrange(started)
                pending = ["cas", (expected, started), now, None]
            else:
                pending = ["write", started, now, None] if roll < (1 + cas) / 2 else ["read", None, now, None]
            heapq.heappush(events, (now + rng.expovariate(1), 1, client, pending))
        elif phase == 1:
            kind, value, _, _ = pending
            if kind == "read":
                pending[3] = state
            elif kind == "write":
                state = value
            else:
                pending[3] = state == value[0]
                state = value[1] if pending[3] else state
            heapq.heappush(events, (now + rng.expovariate(1), 2, client, pending))
        else:
            kind, value, called, result = pending
            if rng.random() < crashed:
                operations.append(Operation(client, kind, "x", value, None, called, None, Ending.UNKNOWN))
                client, next_client = next_client, next_client + 1
            else:
                operations.append(Operation(client, kind, "x", value, result, called, now))
            heapq.heappush(events, (now, 0, client, None))
    return History(operations)


def with_stale_read(history: History, *, at: float) -> History:
    """Return a copy of `history` in which one read returns an old value. `at` is its position, from 0 to 1."""
    operations = list(history)
    reads = [index for index, op in enumerate(operations) if op.kind == "read" and op.ending is Ending.OK]
    index = reads[int(len(reads) * at)]
    old = operations[index - 200 if index > 200 else 0].result
    for earlier in reversed(operations[: max(index - 200, 1)]):
        if earlier.kind == "write" and earlier.value != operations[index].result:
            old = earlier.value
            break
    op = operations[index]
    operations[index] = Operation(op.client, op.kind, op.key, op.value, old, op.called, op.returned)
    return History(operations)


def with_final_stale_read(history: History) -> History:
    """Return `history` followed by two sequential writes and a read that returns the overwritten value."""
    end = max(op.called if op.returned is None else op.returned for op in history)
    rows = [("write", -1, None), ("write", -2, None), ("read", None, -1)]
    after = [
        Operation("late", kind, "x", value, result, end + 2 * number + 1, end + 2 * number + 2)
        for number, (kind, value, result) in enumerate(rows)
    ]
    return History([*history, *after])


def cpu_seconds(work: Callable[[], object]) -> float:
    """Return the minimum CPU time of `REPEATS` calls of `work`."""
    best = float("inf")
    for _ in range(REPEATS):
        started = time.process_time()
        work()
        best = min(best, time.process_time() - started)
    return best


def megabytes(make: Callable[[], History]) -> float:
    """Return the peak memory, in MB, for building a history and checking it."""
    tracemalloc.start()
    try:
        linearizable(make())
        return tracemalloc.get_traced_memory()[1] / 1e6
    finally:
        tracemalloc.stop()


def _timed_row(case: str, history: History, goal_s: float, ok: bool) -> dict:
    finding = linearizable(history)
    seconds = cpu_seconds(lambda: linearizable(history))
    return {
        "bench": "checkers",
        "case": f"{case}: {finding.result.value}",
        "value": round(seconds, 4),
        "unit": "s",
        "goal": f"at most {goal_s} s, and {'ok' if ok else 'a violation'}",
        "holds": seconds <= goal_s and bool(finding) is ok,
    }


def _reference():
    path = pathlib.Path(__file__).resolve().parents[1] / "checkers" / "reference.py"
    spec = importlib.util.spec_from_file_location("labsupport_reference", path)
    module = importlib.util.module_from_spec(spec)
    sys.modules[spec.name] = module
    spec.loader.exec_module(module)
    return module


def disagreements(count: int, *, seed: int = 1) -> tuple[int, int, int]:
    """Compare the checker with brute force on `count` small random histories.

    Return the numbers of disagreements, of linearizable histories, and of histories with a crashed operation.
    """
    reference = _reference()
    rng = random.Random(f"agree {seed}")
    different = legal = crashed = 0
    for _ in range(count):
        history = reference.random_register(
            rng,
            size=rng.randrange(3, 9),
            cas=rng.choice((0, 0, 0.3, 0.6)),
            crashed=rng.choice((0, 0.2, 0.3, 0.4)),
            clients=rng.choice((2, 3, 4)),
        )
        truth = reference.brute_force(history, None, reference.register)
        different += bool(linearizable(history)) is not truth
        legal += truth
        crashed += any(op.ending is Ending.UNKNOWN for op in history)
    return different, legal, crashed


def rows(quick: bool = False) -> list[dict]:
    """Return the checker's times, its peak memory, and the number of disagreements with brute force."""
    large, medium = (5_000, 1_000) if quick else (20_000, 2_000)
    unique = simulated(large, clients=5, seed=1)
    mixed = simulated(medium, clients=10, seed=2, cas=0.2)
    crashing = simulated(medium, clients=10, seed=3, cas=0.2, crashed=0.01)
    found = [
        _timed_row(f"{large:,} operations, 5 clients", unique, 1.0, True),
        _timed_row(f"{large:,} operations, 1 stale read", with_stale_read(unique, at=0.9), 2.0, False),
        _timed_row(f"{medium:,} operations, cas, 10 clients", mixed, 1.0, True),
        _timed_row(f"{medium:,} operations, cas, 1 stale read", with_final_stale_read(mixed), 1.0, False),
        _timed_row(f"{medium:,} operations, cas, 1 % crashed", crashing, 1.0, True),
    ]
    memory = megabytes(lambda: simulated(large, clients=5, seed=1))
    found.append(
        {
            "bench": "checkers",
            "case": f"{large:,} operations: memory with the history",
            "value": round(memory, 1),
            "unit": "MB",
            "goal": "at most 100 MB",
            "holds": memory <= 100,
        }
    )
    count = 5_000 if quick else 100_000
    different, legal, crashed = disagreements(count)
    found.append(
        {
            "bench": "checkers",
            "case": f"{count:,} random small histories ({legal:,} valid, {crashed:,} with crashes) against brute force",
            "value": different,
            "unit": "disagreements",
            "goal": "none",
            "holds": different == 0 and count // 5 < legal < count * 4 // 5,
        }
    )
    return found
