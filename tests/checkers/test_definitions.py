"""Every model of the history checkers agrees with a brute-force oracle on small generated histories."""

import itertools
import random
from collections import Counter

import pytest

from labsupport.checkers.convergence import broadcast, counter_total
from labsupport.checkers.ids import unique_ids
from labsupport.checkers.kafka import partitioned_log
from labsupport.checkers.linearizability import linearizable
from labsupport.checkers.transactions import FORBIDDEN, transactions
from labsupport.node.history import Ending, History, Operation
from tests.checkers import definitions

HISTORIES = 1500
ENDINGS = [*[Ending.OK] * 8, Ending.UNKNOWN, Ending.FAILED]
FINAL_FROM = 100


def operations(rng, requests):
    """Give each (kind, key, value, result, ending) a client and times. A client's operations do not overlap."""
    free_at = Counter()
    for kind, key, value, result, ending in requests:
        client = rng.choice("abc")
        called = free_at[client] + rng.randint(1, 3)
        free_at[client] = called + rng.randint(0, 3)
        returned = None if ending is Ending.UNKNOWN else free_at[client]
        yield Operation(client, kind, key, value, result if ending is Ending.OK else None, called, returned, ending)


def transaction_history(rng, write_kind):
    """Let each transaction read the writes of some earlier ones, and replace a few results with arbitrary values."""
    values = itertools.count(1)
    read_only = [["r", "x", None], ["r", "y", None]]
    plans = []
    for _ in range(rng.choice([2, 3, 4, 4])):
        kinds = rng.choices(["r", write_kind], k=rng.randint(1, 3))
        steps = [[kind, rng.choice("xy"), None if kind == "r" else next(values)] for kind in kinds]
        plans.append(read_only if rng.random() < 0.3 else steps)
    requests = []
    noise = rng.choice([0, 0, 0.3])
    for steps in sorted(plans, key=lambda steps: steps is read_only):
        state = {}
        for _, _, earlier, _, ending in requests:
            if rng.random() < (0.1 if ending is Ending.FAILED else 0.6):
                for step in earlier:
                    state = state if step[0] == "r" else definitions.write(state, *step)
        result = []
        for kind, key, value in steps:
            if kind != "r":
                state = definitions.write(state, kind, key, value)
                result.append([kind, key, value])
                continue
            seen = state.get(key, ())
            if rng.random() < noise:
                written = [step[2] for plan in plans for step in plan if step[:2] == [write_kind, key]]
                seen = rng.sample(written, rng.randint(0, len(written)))
            result.append([kind, key, list(seen) if write_kind == "append" else next(iter(seen), None)])
        requests.append(("txn", None, steps, result, rng.choice(ENDINGS)))
    return History(operations(rng, requests))


@pytest.mark.long
@pytest.mark.parametrize(("workload", "write_kind"), [("list-append", "append"), ("rw-register", "w")])
def test_every_isolation_level_agrees_with_its_definition(workload, write_kind):
    strengths = set()
    names = set()
    for seed in range(HISTORIES):
        history = transaction_history(random.Random(seed), write_kind)
        findings = {model: transactions(history, workload, model) for model in FORBIDDEN}
        accepted = {model for model, finding in findings.items() if not finding.anomalies}
        assert accepted == definitions.satisfied_models(history), (seed, [op.text for op in history])
        strengths.add(len(accepted))
        names.update(findings["snapshot-isolation"].names)
    assert strengths == set(range(len(FORBIDDEN) + 1)), "the histories must tell all the models apart"
    assert names >= {"G-nonadjacent", "no version order", "lost update", "future read"}


def register_case(rng):
    requests = []
    for value in range(1, rng.randint(3, 6)):
        kind = rng.choice(["read", "read", "write", "cas"])
        written = [request[2] if request[0] == "write" else request[2][1] for request in requests if request[2]]
        seen = rng.choice([None, value + 1, *written, *written])
        argument, result = {"read": (None, seen), "write": (value, None), "cas": ([seen, value], True)}[kind]
        requests.append((kind, "k", argument, result, rng.choice([*ENDINGS, Ending.UNKNOWN])))
    history = History(operations(rng, requests))
    return linearizable(history), definitions.is_linearizable(history)


def log_case(rng):
    offsets = range(4)
    log = list(zip(sorted(rng.sample(offsets, 3)), [10, 11, 12], strict=True))
    requests = [
        ("send", "k", value, rng.choice([offset] * 9 + [rng.choice(offsets)]), rng.choice(ENDINGS))
        for offset, value in log
    ]
    for _ in range(rng.randint(1, 2)):
        records = [[offset, rng.choice([value] * 19 + [11])] for offset, value in log if rng.random() < 0.6]
        requests.append(("poll", None, None, {"k": records}, Ending.OK))
    history = History(operations(rng, requests))
    return partitioned_log(history), definitions.is_one_log(history, offsets)


def additions_and_reads(rng, values, result_of):
    adds = operations(rng, [("add", None, value, None, rng.choice(list(Ending))) for value in values])
    results = [result_of([value for value in values if rng.random() < 0.7]) for _ in range(2)]
    return History([*adds, *(Operation("r", "read", None, None, one, FINAL_FROM, FINAL_FROM + 1) for one in results)])


def set_case(rng):
    history = additions_and_reads(rng, [1, 2, 3], lambda seen: seen + rng.choice([[]] * 9 + [[1], [4]]))
    is_valid = definitions.converges(history, FINAL_FROM, lambda values, result: list(values) == sorted(result))
    return broadcast(history, FINAL_FROM), is_valid


def counter_case(rng):
    history = additions_and_reads(rng, rng.choices(range(-2, 4), k=3), sum)
    is_valid = definitions.converges(history, FINAL_FROM, lambda values, result: sum(values) == result)
    return counter_total(history, FINAL_FROM), is_valid


def id_case(rng):
    ids = rng.choices([0, 1, True, 1.0, "1", [1], None], k=3)
    history = History(operations(rng, [("generate", None, None, one, rng.choice(ENDINGS)) for one in ids]))
    issued = [repr(op.result) for op in history if op.ending is Ending.OK]
    return unique_ids(history), all(one != other for one, other in itertools.combinations(issued, 2))


@pytest.mark.parametrize("case", [register_case, log_case, set_case, counter_case, id_case])
def test_a_checker_agrees_with_its_definition(case):
    verdicts = Counter()
    for seed in range(HISTORIES // 3):
        finding, is_valid = case(random.Random(seed))
        assert (not finding.anomalies) is is_valid, (seed, finding)
        verdicts[is_valid] += 1
    assert min(verdicts[True], verdicts[False]) >= 20
