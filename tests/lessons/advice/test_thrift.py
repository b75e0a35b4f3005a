"""A program that follows the course's advice on Thrift loses no call, and applies none twice."""

import contextlib
import functools
import random
import socket
import sqlite3
import subprocess
import sys
import time
from pathlib import Path
from types import SimpleNamespace

import pytest

from labsupport import Proxy, course_file, find_thrift_compiler, free_port, load_thrift, serve_in_background
from labsupport.checks.rpc import beside
from tests.lessons.advice.rpc_servers import CERTIFICATE, Process, fault, make_certificate
from tests.lessons.advice.thrift_checklist import IDL, load_api, server_context, solution
from tests.support.waiting import LIMIT_S, until


@pytest.fixture
def api(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("till.thrift").write_text(IDL)
    return load_api()


@contextlib.contextmanager
def serving(processor, listener):
    names = solution()
    layers = names["TRANSPORTS"]["framed"], names["PROTOCOLS"]["compact"]
    with contextlib.closing(listener):
        yield serve_in_background(names["TServer"].TThreadedServer(processor, listener, *layers, daemon=True))


def plain_listener():
    return solution()["TSocket"].TServerSocket("127.0.0.1", port=0)


def tls_caller(service, port, timeout_s):
    """Return the lesson's `Caller`, with `TSSLSocket` in place of `TSocket`."""
    from thrift.transport.TSSLSocket import TSSLSocket

    names = solution()
    names["TSocket"] = SimpleNamespace(TSocket=functools.partial(TSSLSocket, ca_certs=str(CERTIFICATE)))
    return contextlib.closing(names["Caller"](service, port, "compact", "framed", timeout_s))


def test_the_generated_code_can_be_imported_as_the_lesson_says(api):
    idl = course_file("idl") / "calculator.thrift"
    subprocess.run([find_thrift_compiler(), "--gen", "py", "-out", ".", idl], check=True)
    imports = "from calculator import Shop; from calculator.ttypes import Item; Shop.Client"
    subprocess.run([sys.executable, "-c", imports], check=True)


@pytest.mark.parametrize("client_is_upgraded", [False, True])
def test_only_an_upgraded_client_notices_a_new_exception_of_a_void_method(tmp_path, client_is_upgraded):
    (tmp_path / "old.thrift").write_text("service Till { void pay() }")
    (tmp_path / "new.thrift").write_text("exception Declined {} service Till { void pay() throws (1: Declined e) }")
    old = load_thrift(tmp_path / "old.thrift")
    new = load_thrift(tmp_path / "new.thrift")

    def decline():
        raise new.Declined

    service = new.Till if client_is_upgraded else old.Till
    with serving(new.Till.Processor(SimpleNamespace(pay=decline)), plain_listener()) as port:
        caller = solution()["Caller"](service, port, "compact", "framed", LIMIT_S)
        with contextlib.closing(caller):
            if client_is_upgraded:
                with pytest.raises(new.Declined):
                    caller.call("pay")
            else:
                assert caller.call("pay") is None


@pytest.mark.parametrize("handler_catches_it", [False, True])
def test_a_handlers_own_transport_error_closes_the_connection_unless_it_is_caught(api, caplog, handler_catches_it):
    from thrift.transport.TTransport import TTransportException

    def pay_downstream(key, cents):
        try:
            with contextlib.closing(solution()["Caller"](api.Till, free_port(), "compact", "framed", LIMIT_S)) as bank:
                return bank.call("pay", key, cents)
        except TTransportException as error:
            if handler_catches_it:
                raise api.Declined("the bank is unreachable") from error
            raise

    with serving(api.Till.Processor(SimpleNamespace(pay=pay_downstream)), plain_listener()) as port:
        caller = solution()["Caller"](api.Till, port, "compact", "framed", LIMIT_S)
        with contextlib.closing(caller), pytest.raises(api.Declined if handler_catches_it else TTransportException):
            caller.call("pay", "order-1", 10)
    # The socket logs its failure to connect, but neither the server nor the processor logs anything.
    assert {record.name for record in caplog.records} <= {"thrift.transport.TSocket"}


@pytest.mark.parametrize("handles_tls", ["TSSLServerSocket", "proxy"])
def test_a_stalled_handshake_blocks_other_clients_unless_a_proxy_handles_tls(api, handles_tls):
    from thrift.transport.TSSLSocket import TSSLServerSocket
    from thrift.transport.TTransport import TTransportException

    make_certificate()
    processor = api.Till.Processor(SimpleNamespace(pay=lambda key, cents: "receipt"))
    with contextlib.ExitStack() as stack:
        if handles_tls == "proxy":
            port = free_port()
            plain_port = stack.enter_context(serving(processor, plain_listener()))
            proxy = stack.enter_context(Process("thrift_checklist", "proxy", port, plain_port))
            until(lambda: "listening" in proxy.output, "the proxy to start")
        else:
            listener = TSSLServerSocket(host="127.0.0.1", port=0, ssl_context=server_context())
            port = stack.enter_context(serving(processor, listener))

        def pay(timeout_s):
            with tls_caller(api.Till, port, timeout_s) as caller:
                return caller.call("pay", "order-1", 10)

        assert pay(LIMIT_S) == "receipt"
        with socket.create_connection(("127.0.0.1", port)):
            if handles_tls == "proxy":
                assert pay(LIMIT_S) == "receipt"
            else:
                with pytest.raises(TTransportException):
                    pay(timeout_s=1)


def test_the_whole_checklist_applies_each_payment_once(api):
    from thrift.Thrift import TException

    make_certificate()
    port = free_port()
    tls_port = free_port()
    failures = []
    with contextlib.ExitStack() as stack:
        database = sqlite3.connect("till.sqlite", timeout=LIMIT_S, isolation_level=None)
        stack.callback(database.close)
        database.executescript("CREATE TABLE keys (key PRIMARY KEY); CREATE TABLE payments (key, cents);")
        server = stack.enter_context(Process("thrift_checklist", "serve", port))
        stack.enter_context(Process("thrift_checklist", "proxy", tls_port, port))
        network = stack.enter_context(Proxy(f"127.0.0.1:{tls_port}"))
        caller = stack.enter_context(tls_caller(api.Till, network.port, timeout_s=1))

        def pay(key, cents=10, caller=caller):
            """Resend a payment with the same key until it is confirmed or declined."""
            deadline = time.monotonic() + LIMIT_S
            backoff_s = 0.05
            while time.monotonic() < deadline:
                try:
                    return caller.call("pay", key, cents)
                except api.Declined:
                    return "declined"
                except (TException, OSError):
                    failures.append(key)
                time.sleep(random.uniform(0, backoff_s))
                backoff_s = min(2 * backoff_s, 0.5)
            return "unknown"

        def pay_until_it_fails(key, times):
            payment = beside(pay, key)
            until(lambda: failures.count(key) >= times, f"{key} to fail")
            return payment

        assert pay("first") == "receipt for first"
        assert pay("negative", cents=-1) == "declined"

        # A client stalls in its handshake for the rest of the test.
        stack.enter_context(socket.create_connection(("127.0.0.1", tls_port)))

        # The handler raises an undeclared exception after its commit.
        with fault("raise", "bug"):
            payment = pay_until_it_fails("bug", times=3)
        assert payment.result(LIMIT_S) == "receipt for bug"

        # The handler hangs, so that its reply is late. The next call must not receive that reply.
        with fault("hang", "late"):
            payment = pay_until_it_fails("late", times=1)
        assert payment.result(LIMIT_S) == "receipt for late"
        assert pay("next") == "receipt for next"

        # The database stays locked through several retries.
        database.execute("BEGIN IMMEDIATE")
        payment = pay_until_it_fails("locked", times=3)
        database.execute("ROLLBACK")
        assert payment.result(LIMIT_S) == "receipt for locked"

        # The connection goes silent.
        network.half_open()
        assert pay("silent") == "receipt for silent"

        # The server crashes between the commit and the reply, and stays down through several retries.
        with fault("hang", "crash"):
            payment = beside(pay, "crash")
            until(lambda: "hanging in crash" in server.output, "the commit")
            server.kill()
        until(lambda: failures.count("crash") >= 5, "the retries")
        server.start()
        assert payment.result(LIMIT_S) == "receipt for crash"

        # Several threads pay at once, each on its own connection.
        keys = [f"thread-{number}" for number in range(4)]
        callers = [stack.enter_context(tls_caller(api.Till, network.port, timeout_s=1)) for _ in keys]
        payments = [beside(pay, key, 10, own) for key, own in zip(keys, callers, strict=True)]
        assert [payment.result(LIMIT_S) for payment in payments] == [f"receipt for {key}" for key in keys]

        applied = [key for (key,) in database.execute("SELECT key FROM payments")]
        assert sorted(applied) == sorted(["first", "bug", "late", "next", "locked", "silent", "crash", *keys])
