"""A program that follows the course's advice on gRPC loses no request, and applies none twice."""

import contextlib
import json
import os
import sqlite3
import subprocess
import sys
import threading
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import grpc
import pytest
from grpc_health.v1 import health, health_pb2, health_pb2_grpc

from labsupport import Proxy, free_port
from labsupport.lessons.l02_grpc.checks.grpc_calls import channel_to, serving
from labsupport.lessons.l02_grpc.idl import idl, methods_of
from tests.lessons.advice.rpc_servers import ROOT, Process, fault, make_certificate
from tests.lessons.test_rpc_and_messaging_advice import definitions
from tests.support.waiting import LIMIT_S, until


def status_of(method, request, **options):
    try:
        method(request, timeout=LIMIT_S, **options)
    except grpc.RpcError as error:
        return error.code().name
    return "OK"


class Ledger:
    def __init__(self):
        self.amounts = []

    def add(self, account, amount):
        self.amounts.append(amount)
        return sum(self.amounts)


@pytest.fixture
def bank(monkeypatch):
    monkeypatch.setitem(sys.modules, "greeter_pb2", idl())
    monkeypatch.setitem(sys.modules, "greeter_pb2_grpc", SimpleNamespace(BankServicer=object))
    return definitions("02", "x-02-3").Bank(Ledger())


def deposit_request(number, amount):
    return idl().DepositRequest(client="Ann", number=number, account="savings", amount=amount)


@pytest.mark.parametrize("lost", ["request", "response"])
@pytest.mark.parametrize("deposits_meanwhile", [True, False])
def test_a_resent_deposit_is_resolved_only_before_the_next_one(bank, lost, deposits_meanwhile):
    unknown = deposit_request(number=1, amount=10)
    with serving("Bank", Deposit=bank.Deposit) as port, channel_to(port) as channel:
        deposit = methods_of("Bank", channel)["Deposit"].call
        if lost == "response":
            deposit(unknown, timeout=LIMIT_S)
        if deposits_meanwhile:
            deposit(deposit_request(number=2, amount=5), timeout=LIMIT_S)
        status = status_of(deposit, unknown)

    if deposits_meanwhile:
        assert status == "FAILED_PRECONDITION"
        assert (10 in bank.ledger.amounts) == (lost == "response")
    else:
        assert status == "OK"
        assert bank.ledger.amounts == [10]


@pytest.mark.parametrize("code", ["INTERNAL", "RESOURCE_EXHAUSTED"])
@pytest.mark.parametrize(("second_number", "amounts"), [(2, [10, 10]), (1, [10])], ids=["new key", "same key"])
def test_any_error_but_a_rejection_can_follow_an_applied_deposit(bank, code, second_number, amounts):
    def deposit_and_respond_badly(request, context):
        bank.Deposit(request, context)
        return None if code == "INTERNAL" else idl().HelloResponse(message="x" * 5_000_000)

    method = grpc.unary_unary_rpc_method_handler(
        deposit_and_respond_badly, idl().DepositRequest.FromString, idl().HelloResponse.SerializeToString
    )
    with started(methods={"Deposit": method}) as port, channel_to(port) as channel:
        deposit = methods_of("Bank", channel)["Deposit"].call
        assert status_of(deposit, deposit_request(number=1, amount=10)) == code
        assert status_of(deposit, deposit_request(number=second_number, amount=10)) == code
    assert bank.ledger.amounts == amounts


@pytest.mark.parametrize(("code", "is_unknown"), [("INTERNAL", True), ("FAILED_PRECONDITION", False)])
def test_the_example_client_reports_an_unknown_outcome_unless_the_server_refused(code, is_unknown):
    method = grpc.unary_unary_rpc_method_handler(lambda request, context: context.abort(grpc.StatusCode[code], "no"))
    with started({"Adjust": method}, service="inventory.Inventory") as port:
        command = [sys.executable, ROOT / "lessons/examples/rpc_inventory.py", "adjust", "order-1", "bicycle", "1"]
        variables = os.environ | {"INVENTORY_ADDRESS": f"127.0.0.1:{port}"}
        errors = subprocess.run(command, env=variables, capture_output=True, text=True, timeout=LIMIT_S).stderr
    assert code in errors
    assert ("outcome is unknown" in errors) == is_unknown


@contextlib.contextmanager
def started(methods, service="greeter.Bank", **settings):
    """Serve `methods` and the health service, and yield the port."""
    handler = grpc.method_handlers_generic_handler(service, methods)
    server = grpc.server(ThreadPoolExecutor(1), [handler], **settings)
    health_pb2_grpc.add_HealthServicer_to_server(health.HealthServicer(), server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    try:
        yield port
    finally:
        server.stop(grace=None).wait()


def health_check(port):
    """Make a health check without a token, as Kubernetes does, and return its status code."""
    with channel_to(port) as channel:
        return status_of(health_pb2_grpc.HealthStub(channel).Check, health_pb2.HealthCheckRequest())


def test_only_a_second_server_passes_a_health_check_beside_a_guarded_and_busy_one():
    guard = definitions("02", "x-02-2").Guard("abc123", log=print, record=print)
    running = threading.Event()
    finish = threading.Event()

    def slow_deposit(request, context):
        running.set()
        finish.wait(LIMIT_S)
        return b""

    methods = {"Deposit": grpc.unary_unary_rpc_method_handler(slow_deposit)}
    with started(methods, interceptors=[guard]) as guarded_port:
        assert health_check(guarded_port) == "UNAUTHENTICATED"

    with started(methods, maximum_concurrent_rpcs=1) as port, started({}) as second_port, channel_to(port) as channel:
        call = channel.unary_unary("/greeter.Bank/Deposit").future(b"", timeout=LIMIT_S)
        assert running.wait(LIMIT_S)
        statuses = [health_check(port), health_check(second_port)]
        finish.set()
        call.result()
    assert statuses == ["RESOURCE_EXHAUSTED", "OK"]


def test_a_call_that_a_busy_server_rejects_is_applied_only_by_a_retry():
    applied = []
    finish = threading.Event()

    def slow_deposit(request, context):
        applied.append(request)
        finish.wait(LIMIT_S)
        return b""

    methods = {"Deposit": grpc.unary_unary_rpc_method_handler(slow_deposit)}
    with started(methods, maximum_concurrent_rpcs=1) as port, channel_to(port) as channel:
        deposit = channel.unary_unary("/greeter.Bank/Deposit")
        first = deposit.future(b"first", timeout=LIMIT_S)
        until(lambda: applied, "the first call")
        status = status_of(deposit, b"second")
        finish.set()
        first.result()
        assert (status, applied) == ("RESOURCE_EXHAUSTED", [b"first"])
        until(lambda: status_of(deposit, b"second") == "OK", "a retry to succeed")
    assert applied == [b"first", b"second"]


@pytest.mark.long
@pytest.mark.skipif(sys.platform != "linux", reason="Only Linux has several loopback addresses by default.")
def test_round_robin_finds_new_servers_only_if_connections_have_a_maximum_age(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    # Only this resolver uses the DNS server that the target names.
    with Process("grpc_scaling", GRPC_DNS_RESOLVER="ares") as program:
        assert program.wait() == 0
        assert json.loads(program.output) == {"unlimited": 1, "limited": 3}


@pytest.mark.long
def test_the_whole_checklist_applies_each_request_once(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    make_certificate()
    port = free_port()
    health_port = free_port()
    with contextlib.ExitStack() as stack:
        inventory, saved = (
            stack.enter_context(contextlib.closing(sqlite3.connect(name, timeout=LIMIT_S, isolation_level=None)))
            for name in ("inventory.sqlite", "requests.sqlite")
        )
        inventory.execute("PRAGMA journal_mode = WAL")
        inventory.execute("CREATE TABLE adjustments (id TEXT PRIMARY KEY, item, change, count)")
        saved.execute("CREATE TABLE requests (key TEXT PRIMARY KEY, change, outcome)")
        server = stack.enter_context(Process("grpc_checklist", "serve", port, health_port))
        network = stack.enter_context(Proxy(f"127.0.0.1:{port}"))
        until(lambda: health_check(health_port) == "OK", "the server to start")
        client = stack.enter_context(Process("grpc_checklist", "send", network.port))

        def save(key, change):
            saved.execute("INSERT INTO requests VALUES (?, ?, NULL)", (key, change))

        def outcome_of(key):
            query = "SELECT outcome FROM requests WHERE key = ? AND outcome IS NOT NULL"
            return until(lambda: saved.execute(query, (key,)).fetchone(), f"the outcome of {key}")[0]

        def wait_for(program, text, times=1):
            until(lambda: program.output.count(text) >= times, text)

        save("delivery", 100)
        assert outcome_of("delivery") == 100

        # The handler raises after its commit, for longer than the client retries.
        with fault("raise", "order-1-sale"):
            save("order-1-sale", -1)
            wait_for(server, "raising in order-1-sale", times=4)
        assert outcome_of("order-1-sale") == 99

        # A second operation on the same order has its own key.
        save("order-1-return", 1)
        assert outcome_of("order-1-return") == 100

        # Hanging handlers occupy every thread. The server sheds calls, and still passes its health check.
        with fault("hang", "order-2-sale"):
            save("order-2-sale", -2)
            wait_for(client, "order-2-sale failed with RESOURCE_EXHAUSTED")
            assert health_check(health_port) == "OK"
        assert outcome_of("order-2-sale") == 98

        # The database stays locked through several rounds of retries.
        inventory.execute("BEGIN IMMEDIATE")
        save("order-3-sale", -3)
        wait_for(client, "order-3-sale is unknown", times=2)
        inventory.execute("ROLLBACK")
        assert outcome_of("order-3-sale") == 95

        # The connection goes silent.
        network.half_open()
        save("order-4-sale", -4)
        assert outcome_of("order-4-sale") == 91

        # Both programs crash between the commit and the response, and the server stays down for many retries.
        with fault("hang", "order-5-sale"):
            save("order-5-sale", -5)
            wait_for(server, "hanging in order-5-sale")
            client.kill()
            server.kill()
        client.start()
        wait_for(client, "order-5-sale is unknown", times=5)
        server.start()
        assert outcome_of("order-5-sale") == 86

        # An operator restarts the server during a call.
        with fault("hang", "order-6-sale"):
            save("order-6-sale", -6)
            wait_for(server, "hanging in order-6-sale")
            server.process.terminate()
        assert server.wait() == 0
        server.start()
        assert outcome_of("order-6-sale") == 80

        # A refusal changes nothing.
        save("order-7-sale", -81)
        assert outcome_of("order-7-sale") == "FAILED_PRECONDITION"
        save("stocktaking", 0)
        assert outcome_of("stocktaking") == 80
        assert "token-of-this-test" not in server.output + client.output
