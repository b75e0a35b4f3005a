"""Test the real-time clients against a fake cluster: their request rate, how they stop, and how they handle errors."""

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


class FakeCluster:
    """A cluster without processes, in which the function `handler(node, body)` handles every request."""

    def __init__(self, handler):
        self.handler = handler
        self.crashed = {}
        self.counts = {"servers": {"sent": 0}}
        self.numbers = itertools.count(1)
        self.records = []
        self.started = time.monotonic()
        self.pool = ThreadPoolExecutor()

    @property
    def now_s(self):
        return time.monotonic() - self.started

    def client(self):
        return FakeClient(self, f"c{next(self.numbers)}")


class FakeClient(Asking):
    def __init__(self, cluster, name):
        self.cluster = cluster
        self.name = name

    def ask(self, node, message):
        return self.cluster.pool.submit(self.cluster.handler, node, body(message))

    def _record(self, what, /, **facts):
        self.cluster.records.append((int(self.cluster.now_s * 1e6), what, self.name, tuple(facts.values())))


def run_workload(name, handler, cluster=None, **options):
    """Run a workload's clients against a fake cluster, and return the clients and their history."""
    setting = Setting(nodes=("n1", "n2"), concurrency=4, seed=1, key_count=1, max_writes_per_key=100)
    options = {"rate": 200, "steady": True, "time_limit_s": 0.3, "recovery_s": 0, **options}
    clients = AllClients(name, setting, **options)
    cluster = cluster or FakeCluster(handler)
    asyncio.run(run._run_clients(cluster, clients))
    return clients, Trace((), cluster.records).history()


def echo(node, body):
    return {"type": "echo_ok", "echo": body["echo"]}


def test_clients_stay_within_the_rate_and_are_spread_over_all_nodes():
    clients, history = run_workload("echo", echo, rate=1000, time_limit_s=0.4)
    assert 4 < len(history) <= 520 and clients.asks == {"c1": "n1", "c2": "n2", "c3": "n1", "c4": "n2"}
    assert {operation.client for operation in history} == set(clients.asks)


def test_a_run_with_rate_zero_performs_only_the_final_steps():
    def handler(node, body):
        return {"type": "read_ok", "messages": []} if body["type"] == "read" else {"type": "topology_ok"}

    clients, history = run_workload("broadcast", handler, rate=0)
    assert [operation.kind for operation in history] == ["read"] * 4
    assert all(operation.called >= clients.final_s * 1e6 for operation in history)


def test_slow_clients_do_not_catch_up_on_their_rate_after_the_time_limit():
    def slow(node, body):
        time.sleep(0.05)
        return echo(node, body)

    _, history = run_workload("echo", slow, rate=10_000)
    assert len(history) <= 4 * 7


def test_the_final_steps_cover_operations_that_finish_after_the_time_limit():
    """Every send is acknowledged after the time limit, and the final polls must still read those messages."""
    time_is_up = threading.Event()
    log = []
    lock = threading.Lock()

    def handler(node, body):
        if body["type"] == "send":
            time_is_up.wait()
            with lock:
                log.append([len(log), body["msg"]])
                return {"type": "send_ok", "offset": len(log) - 1}
        if body["type"] == "poll":
            return {"type": "poll_ok", "msgs": {key: log[start:] for key, start in body["offsets"].items()}}
        return {"type": f"{body['type']}_ok"} | ({"offsets": {}} if body["type"].startswith("list") else {})

    threading.Timer(0.5, time_is_up.set).start()
    clients, history = run_workload("kafka", handler, rate=500)
    assert len(log) >= 1 and clients.workload.check(history, clients.final_s * 1e6), list(history)


def test_a_client_continues_after_a_step_with_an_unknown_ending():
    def handler(node, body):
        raise TimeoutError if body["type"] == "write" else RequestFailed(11)

    clients, history = run_workload("lin-kv", handler, time_limit_s=2.0)
    unknown = [operation for operation in history if operation.ending is Ending.UNKNOWN]
    assert len(unknown) > 4 and {operation.kind for operation in unknown} == {"write"}
    assert {error[1] for error in clients.errors} == {"no answer in time", "temporarily-unavailable (code 11)"}


def test_a_node_crash_ends_the_run():
    def handler(node, body):
        if next(numbers) == 10:
            cluster.crashed["n1"] = "gone"
        return echo(node, body)

    numbers = itertools.count(1)
    cluster = FakeCluster(handler)
    _, history = run_workload("echo", None, cluster, time_limit_s=3600)
    assert len(history) >= 10


def test_a_client_stops_even_if_its_reply_arrives_just_as_it_is_canceled():
    """Before Python 3.12, such a client ignores its cancellation, and the run would go on for the whole hour."""
    pending = []

    class CrashedOnceRequested:
        """Replaces `cluster.crashed`, and replies to all requests just as the run notices the crash."""

        def __bool__(self):
            for future, request in pending:
                future.set_result(echo("n1", request))
            return bool(pending)

    def submit(_, node, body):
        future = Future()
        pending.append((future, body))
        return future

    cluster = FakeCluster(echo)
    cluster.crashed = CrashedOnceRequested()
    cluster.pool = types.SimpleNamespace(submit=submit)
    run_workload("echo", None, cluster, time_limit_s=3600)
    assert pending


def test_an_unexpected_exception_in_a_client_propagates_to_the_caller():
    def handler(node, body):
        raise KeyError("a bug")

    with pytest.raises(KeyError, match="a bug"):
        run_workload("echo", handler, time_limit_s=3600)
