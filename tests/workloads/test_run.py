"""The clients in real time, against a cluster that is a function: pace, end, and what goes wrong."""

from __future__ import annotations

import asyncio
import itertools
import threading
import time
import types
from concurrent.futures import Future, ThreadPoolExecutor

import pytest

from labsupport.node.codec import body
from labsupport.node.history import Asking, Ending
from labsupport.node.messages import RequestFailed
from labsupport.node.trace import Trace
from labsupport.workloads import Setting, run
from labsupport.workloads.clients import AllClients


class Standin:
    """A cluster without processes: `answer(node, body)` answers all requests."""

    def __init__(self, answer):
        self.answer = answer
        self.crashed = {}
        self.counts = {"servers": {"sent": 0}}
        self.numbers, self.records = itertools.count(1), []
        self.began, self.pool = time.monotonic(), ThreadPoolExecutor()

    @property
    def now_s(self):
        return time.monotonic() - self.began

    def client(self):
        return Caller(self, f"c{next(self.numbers)}")


class Caller(Asking):
    def __init__(self, cluster, name):
        self.cluster, self.name = cluster, name

    def ask(self, node, message):
        return self.cluster.pool.submit(self.cluster.answer, node, body(message))

    def _record(self, what, /, **facts):
        self.cluster.records.append((int(self.cluster.now_s * 1e6), what, self.name, tuple(facts.values())))


def served(name, answer, cluster=None, **options):
    """Let clients ask; they, and what they were told."""
    setting = Setting(nodes=("n1", "n2"), concurrency=4, seed=1, key_count=1, max_writes_per_key=100)
    options = {"rate": 200, "steady": True, "time_limit_s": 0.3, "recovery_s": 0, **options}
    asked, cluster = AllClients(name, setting, **options), cluster or Standin(answer)
    asyncio.run(run._run_clients(cluster, asked))
    return asked, Trace((), cluster.records).history()


def echo(node, body):
    return {"type": "echo_ok", "echo": body["echo"]}


def test_steps_come_at_the_pace_and_go_to_every_node():
    asked, history = served("echo", echo, rate=1000, time_limit_s=0.4)
    assert 4 < len(history) <= 520 and asked.asks == {"c1": "n1", "c2": "n2", "c3": "n1", "c4": "n2"}
    assert {operation.client for operation in history} == set(asked.asks)


def test_a_run_without_a_rate_only_ends_with_the_final_steps():
    def answer(node, body):
        return {"type": "read_ok", "messages": []} if body["type"] == "read" else {"type": "topology_ok"}

    asked, history = served("broadcast", answer, rate=0)
    assert [operation.kind for operation in history] == ["read"] * 4
    assert all(operation.called >= asked.final_s * 1e6 for operation in history)


def test_no_step_begins_after_the_time_is_up_though_the_pace_was_not_kept():
    def slow(node, body):
        time.sleep(0.05)
        return echo(node, body)

    _, history = served("echo", slow, rate=10_000)
    assert len(history) <= 4 * 7


def test_what_ends_after_the_time_is_up_still_counts_for_the_final_steps():
    """All sends are answered late, so the final polls know of them only if these last answers were heard."""
    over, log, lock = threading.Event(), [], threading.Lock()

    def answer(node, body):
        if body["type"] == "send":
            over.wait()
            with lock:
                log.append([len(log), body["msg"]])
                return {"type": "send_ok", "offset": len(log) - 1}
        if body["type"] == "poll":
            return {"type": "poll_ok", "msgs": {key: log[start:] for key, start in body["offsets"].items()}}
        return {"type": f"{body['type']}_ok"} | ({"offsets": {}} if body["type"].startswith("list") else {})

    threading.Timer(0.5, over.set).start()
    asked, history = served("kafka", answer, rate=500)
    assert len(log) >= 1 and asked.workload.check(history, asked.final_s * 1e6), list(history)


def test_a_client_that_does_not_know_how_its_step_ended_goes_on():
    def answer(node, body):
        raise TimeoutError if body["type"] == "write" else RequestFailed(11)

    asked, history = served("lin-kv", answer, time_limit_s=2.0)
    unknown = [operation for operation in history if operation.ending is Ending.UNKNOWN]
    assert len(unknown) > 4 and {operation.kind for operation in unknown} == {"write"}
    assert {error[1] for error in asked.errors} == {"no answer in time", "temporarily-unavailable (code 11)"}


def test_a_node_that_ends_by_itself_ends_the_run():
    def answer(node, body):
        if next(numbers) == 10:
            cluster.crashed["n1"] = "gone"
        return echo(node, body)

    numbers, cluster = itertools.count(1), Standin(answer)
    _, history = served("echo", None, cluster, time_limit_s=3600)
    assert len(history) >= 10


def test_a_client_that_is_answered_in_the_moment_in_which_the_run_ends_ends_with_it():
    asked = []

    class Ended:
        def __bool__(self):
            for answer, question in asked:
                answer.set_result(echo("n1", question))
            return bool(asked)

    def submit(_, node, body):
        asked.append((Future(), body))
        return asked[-1][0]

    cluster = Standin(echo)
    cluster.crashed, cluster.pool = Ended(), types.SimpleNamespace(submit=submit)
    served("echo", None, cluster, time_limit_s=3600)
    assert asked


def test_a_bug_of_ours_is_raised_where_the_run_was_begun():
    def answer(node, body):
        raise KeyError("a bug")

    with pytest.raises(KeyError, match="a bug"):
        served("echo", answer, time_limit_s=3600)
