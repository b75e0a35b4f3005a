"""Brute-force oracles, each written from its model's definition. None of them builds a graph or uses a checker.

The transaction models are stated as executions: some order of the commits must explain every read.
"""

import itertools

from labsupport.node.history import Ending


def executions(history):
    """Yield each order of the acknowledged operations together with any of those that got no response."""
    certain = [op for op in history if op.ending is Ending.OK]
    doubtful = [op for op in history if op.ending is Ending.UNKNOWN]
    for count in range(len(doubtful) + 1):
        for chosen in itertools.combinations(doubtful, count):
            yield from itertools.permutations([*certain, *chosen])


def returns_before(one, other):
    return one.ending is Ending.OK and one.returned < other.called


def respects(order, must_precede):
    return not any(must_precede(later, earlier) for earlier, later in itertools.combinations(order, 2))


def is_linearizable(history):
    def is_legal(order):
        value = None
        for op in order:
            if op.kind == "read" and op.ending is Ending.OK and op.result != value:
                return False
            if op.kind == "cas" and op.value[0] != value:
                return False
            value = {"read": value, "write": op.value, "cas": op.kind == "cas" and op.value[1]}[op.kind]
        return True

    return any(is_legal(order) and respects(order, returns_before) for order in executions(history))


# A state maps each key to a tuple: the elements of a list, or the value of a register.


def write(state, kind, key, value):
    return {**state, key: (*state.get(key, ()), value) if kind == "append" else (value,)}


def as_tuple(result):
    return tuple(result) if isinstance(result, list) else () if result is None else (result,)


def writes_of(op):
    return [step for step in op.value if step[0] != "r"]


def states_of(order):
    """Return the state before each transaction, and the final state."""
    states = [{}]
    for op in order:
        state = states[-1]
        for step in writes_of(op):
            state = write(state, *step)
        states.append(state)
    return states


def runs_on(op, state):
    for kind, key, value in op.result or ():
        if kind != "r":
            state = write(state, kind, key, value)
        elif as_tuple(value) != state.get(key, ()):
            return False
    return True


def is_serial(order):
    return all(map(runs_on, order, states_of(order)))


def has_snapshots(order):
    """Each transaction reads one earlier state, and no transaction that committed since then wrote any of its keys."""
    states = states_of(order)
    keys = [{key for _, key, _ in writes_of(op)} for op in order]
    return all(
        any(
            runs_on(op, states[start]) and not any(keys[commit] & other for other in keys[start:commit])
            for start in range(commit + 1)
        )
        for commit, op in enumerate(order)
    )


def reads_committed(order):
    """Each read returns a state that an earlier transaction committed, or one that its own earlier writes produced."""
    states = states_of(order)
    for position, op in enumerate(order):
        visible = states[: position + 1]
        for kind, key, value in op.result or ():
            if kind != "r":
                visible.append(write(visible[-1], kind, key, value))
            elif all(as_tuple(value) != state.get(key, ()) for state in visible):
                return False
    return True


def has_ordered_writes(order, history):
    """The committed writes take effect in one order, while reads may also see unfinished and aborted ones.

    As the checker documents, a transaction without a response has committed if it was read, and a transaction's write
    to a register follows the version that it read first.
    """
    aborted = {(key, value) for op in history if op.ending is Ending.FAILED for _, key, value in writes_of(op)}
    position = {(key, value): index for index, op in enumerate(order) for _, key, value in writes_of(op)}
    final = states_of(order)[-1]
    for index, op in enumerate(order):
        for step, (kind, key, result) in enumerate(op.result or ()):
            if kind != "r":
                continue
            seen = tuple(value for value in as_tuple(result) if (key, value) not in aborted)
            if isinstance(result, list):
                if seen != final.get(key, ())[: len(seen)]:
                    return False
            elif seen:
                is_first = all(earlier[1] != key for earlier in op.result[:step])
                is_replaced = is_first and any(own[1] == key for own in writes_of(op))
                if (key, result) not in position or (is_replaced and position[key, result] > index):
                    return False
    return True


def satisfied_models(history):
    """Return the names of the transaction models that a history satisfies."""

    def same_session(one, other):
        return one.client == other.client and returns_before(one, other)

    models = {
        "read-uncommitted": lambda order: has_ordered_writes(order, history),
        "read-committed": reads_committed,
        "snapshot-isolation": has_snapshots,
        "serializable": is_serial,
        "strong-session-serializable": lambda order: respects(order, same_session) and is_serial(order),
        "strict-serializable": lambda order: respects(order, returns_before) and is_serial(order),
    }
    orders = list(executions(history))
    return {name for name, allows in models.items() if any(map(allows, orders))}


def is_one_log(history, offsets):
    """Return whether a single log with these offsets explains the sends and the polls of one key."""
    sends = [op for op in history if op.kind == "send" and op.ending is not Ending.FAILED]
    acknowledged = [op for op in sends if op.ending is Ending.OK]
    polls = [op for op in history if op.kind == "poll"]
    streams = {}
    for poll in polls:
        streams.setdefault(poll.client, []).extend(map(tuple, poll.result["k"]))
    polled = {record for stream in streams.values() for record in stream}
    for one, other in itertools.combinations(acknowledged, 2):
        if one.client == other.client and one.result >= other.result:
            return False
    for send, poll in itertools.product(sends, polls):
        if returns_before(poll, send) and any(value == send.value for _, value in poll.result["k"]):
            return False
    for places in itertools.product([None, *offsets], repeat=len(sends)):
        log = sorted((place, send.value) for place, send in zip(places, sends, strict=True) if place is not None)
        slices = [log[start:end] for start in range(len(log) + 1) for end in range(start, len(log) + 1)]
        if (
            len(dict(log)) == len(log)
            and all((send.result, send.value) in log for send in acknowledged)
            and all(stream in slices for stream in streams.values())
            and polled == set(log[: len(polled)])
        ):
            return True
    return False


def converges(history, final_from, explains):
    """Return whether each final read is explained by the acknowledged additions and some of the unanswered ones."""
    adds = [op for op in history if op.kind == "add"]
    possible = {tuple(sorted(op.value for op in order)) for order in executions(adds)}
    final_reads = [op for op in history if op.kind == "read" and op.called >= final_from]
    return all(any(explains(values, read.result) for values in possible) for read in final_reads)
