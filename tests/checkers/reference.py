"""A brute-force reference checker that tries every order of operations, and random histories to compare checkers on.

The generator simulates a correct register and then corrupts some of the results at random.
"""

from __future__ import annotations

import functools
import math
import random

from labsupport.node.history import Ending, History, Operation


def brute_force(history: History, initial, apply) -> bool:
    """Return whether some order of the operations respects real time and explains all results.

    Args:
        history: A short history. The search takes exponential time.
        initial: The initial state, which must be hashable.
        apply: `apply(state, operation)` returns the possible next states, or an empty list if the operation cannot have
            had its result in that state. It is also called for operations without a response.
    """
    operations = [op for op in history if op.ending is not Ending.FAILED]
    everything = frozenset(range(len(operations)))
    returns = [math.inf if op.returned is None else op.returned for op in operations]

    @functools.cache
    def search(remaining: frozenset, state) -> bool:
        if all(returns[index] == math.inf for index in remaining):
            return True
        deadline = min(returns[index] for index in remaining)
        return any(
            search(remaining - {index}, next_state)
            for index in remaining
            if operations[index].called <= deadline
            for next_state in apply(state, operations[index])
        )

    return search(everything, initial)


def register(state, op: Operation):
    """Return the possible states of a register after `op`."""
    succeeded = op.ending is Ending.OK
    if op.kind == "read":
        return [state] if not succeeded or op.result == state else []
    if op.kind == "write":
        return [op.value]
    expected, new = op.value
    if state == expected:
        return [new]
    return [] if succeeded else [state]


def random_register(rng: random.Random, *, size: int, cas: float, crashed: float, clients=4) -> History:
    """Simulate overlapping operations on a register with unique values, and return the possibly corrupted history.

    Args:
        rng: The random number generator.
        size: The number of operations.
        cas: The probability that an operation is a compare-and-set.
        crashed: The probability that an operation gets no response. A new client then replaces the old one.
        clients: The number of concurrent clients.
    """
    clock = 0
    state = None
    unused_values = iter(range(1, 10**6))
    # This maps a client to its operation in progress: [kind, value, called, applied, result].
    pending: dict[int, list] = {}
    operations = []
    started = 0
    written = [None]
    names = iter(range(10**6))
    active = [next(names) for _ in range(clients)]
    while started < size or pending:
        clock += rng.choice((0, 1, 1))
        index = rng.randrange(clients)
        client = active[index]
        if client not in pending:
            if started == size:
                continue
            started += 1
            roll = rng.random()
            value = next(unused_values)
            if roll < cas:
                kind = "cas"
                expected = state if rng.random() < 0.6 else rng.choice(written)
                value = (expected, value)
            elif roll < cas + (1 - cas) / 2:
                kind = "write"
            else:
                kind = "read"
                value = None
            if kind != "read":
                written.append(value if kind == "write" else value[1])
            pending[client] = [kind, value, clock, False, None]
            continue
        kind, value, called, applied, result = pending[client]
        if not applied:
            if kind == "read":
                result = state
            elif kind == "write":
                state = value
            else:
                result = state == value[0]
                state = value[1] if result else state
            pending[client][3:] = [True, result]
            if rng.random() < 0.5:
                continue
        if rng.random() < crashed:
            operations.append(Operation(client, kind, None, value, None, called, None, Ending.UNKNOWN))
            active[index] = next(names)
        else:
            ending = Ending.FAILED if result is False else Ending.OK
            operations.append(Operation(client, kind, None, value, result, called, clock, ending))
        del pending[client]
    return History(corrupt(rng, operations, written))


def corrupt(rng: random.Random, operations: list[Operation], written: list) -> list[Operation]:
    """Corrupt up to two results: a read returns a random value, or a compare-and-set reports the opposite outcome."""
    for _ in range(rng.choice((0, 1, 1, 2))):
        candidates = [n for n, op in enumerate(operations) if op.returned is not None and op.kind != "write"]
        if not candidates:
            break
        index = rng.choice(candidates)
        op = operations[index]
        seen = rng.choice(written) if rng.random() < 0.95 else -1  # No operation writes -1.
        result = seen if op.kind == "read" else not op.result
        ending = Ending.FAILED if result is False else Ending.OK
        operations[index] = Operation(op.client, op.kind, op.key, op.value, result, op.called, op.returned, ending)
    return operations
