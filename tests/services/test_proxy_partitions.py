"""A partition by the proxy looks like one in which the kernel drops the packets, and delivers no abandoned request."""

import contextlib
import json
import random
import socket
import subprocess
import sys
import threading
from pathlib import Path

import pytest

from labsupport.processes import platforms
from labsupport.services import Proxy
from labsupport.services.network import packets
from labsupport.services.network.relay import KEPT_BYTES
from tests.services.partition_outcomes import enable_keepalive, receive
from tests.support import machine
from tests.support.suite import IPROUTE, NFTABLES
from tests.support.waiting import LIMIT_S, until

ROOT = Path(__file__).resolve().parents[2]
drops_packets = pytest.mark.skipif(platforms.PORTABLE, reason="only Linux can drop a socket's packets")


class Line:
    """A listening socket behind a proxy."""

    def __init__(self, stack):
        self.stack = stack
        self.listener = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        self.listener.settimeout(LIMIT_S)
        self.proxy = stack.enter_context(Proxy(f"127.0.0.1:{self.listener.getsockname()[1]}"))

    def connect(self, timeout_s=LIMIT_S):
        return self.stack.enter_context(socket.create_connection(("127.0.0.1", self.proxy.port), timeout_s))

    def accept(self):
        server = self.stack.enter_context(self.listener.accept()[0])
        server.settimeout(LIMIT_S)
        return server


@pytest.fixture
def line():
    with contextlib.ExitStack() as stack:
        yield Line(stack)


@drops_packets
def test_sockets_observe_the_same_behind_nftables_and_behind_the_proxy():
    tools = [machine.system_program(package) for package in (IPROUTE, NFTABLES)]
    unshare = ["unshare", "--map-root-user", "--net"]
    if subprocess.run([*unshare, "true"], capture_output=True).returncode:
        pytest.skip("this machine forbids network namespaces")
    command = [*unshare, sys.executable, "-m", "tests.services.partition_outcomes", *tools]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    outcomes = json.loads(done.stdout)
    assert outcomes["proxy"] == outcomes["nftables"]
    assert outcomes["nftables"] == {
        "connect": "timed out",
        "idle client with keepalive": "ETIMEDOUT",
        "idle server with keepalive": "ETIMEDOUT",
        "write with TCP_USER_TIMEOUT": "ETIMEDOUT",
        "events before the recovery": 0,
        "pending write": "request",
        "pending write of the server": "push",
        "first new connection": "waited",
        "server of the write that timed out": "ECONNRESET",
    }


@drops_packets
def test_tcp_timers_detect_a_half_open_connection(line):
    idle, writing = line.connect(), line.connect()
    line.proxy.half_open()
    enable_keepalive(idle)
    writing.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 300)
    writing.sendall(b"lost")
    assert [receive(idle), receive(writing)] == ["ETIMEDOUT", "ETIMEDOUT"]


@drops_packets
def test_a_keepalive_probe_resets_a_half_open_connection_after_healing(line):
    client = line.connect()
    line.proxy.half_open()
    line.proxy.heal()
    client.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    client.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, 1)
    assert receive(client) == "ECONNRESET"


@drops_packets
@pytest.mark.parametrize("toward", [None, "server", "client"])
def test_a_new_connection_completes_only_after_healing(line, toward):
    line.proxy.blackhole(toward=toward)
    with pytest.raises(TimeoutError):
        line.connect(timeout_s=0.1)
    line.proxy.heal()
    line.connect().sendall(b"after")
    assert receive(line.accept()) == "after"


def test_a_stall_drops_no_packet(line):
    early = line.connect()
    line.proxy.stall()
    for client in (early, line.connect()):
        client.sendall(b"held")
        until(lambda client=client: not packets.count_unacknowledged(client))
    assert line.proxy.bytes["server"] == 0
    line.proxy.heal()
    assert [receive(line.accept()) for _ in range(2)] == ["held", "held"]


@pytest.mark.parametrize("seed", range(10))
def test_without_dropped_packets_only_the_abandoned_connections_never_arrive(line, monkeypatch, seed):
    monkeypatch.setattr(platforms, "PORTABLE", True)
    dice = random.Random(seed)
    with line.connect() as early:
        line.proxy.blackhole(toward=dice.choice([None, "server", "client"]))
        early.sendall(b"early")
    fates = dice.choices(["waits", "closes", "resets", "floods"], k=6)
    for fate in fates:
        client = line.connect()
        client.sendall(fate.encode())
        if fate == "resets":
            client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\1\0\0\0\0\0\0\0")
        if fate == "floods":  # The end of this stream is stuck behind data for which the proxy has no room.
            client.setblocking(False)
            with contextlib.suppress(BlockingIOError):
                for _ in range(1000):
                    client.send(bytes(KEPT_BYTES))
        if fate != "waits":
            client.close()
    line.proxy.heal()
    expected = ["early", *(fate for fate in fates if fate == "waits")]
    assert sorted(receive(line.accept()) for _ in expected) == expected
    until(lambda: line.proxy.connections == len(expected))
    line.connect().sendall(b"last")
    assert receive(line.accept()) == "last"


def test_a_blocked_writer_is_released_when_the_proxy_closes(line):
    client = line.connect()
    line.accept()
    line.proxy.blackhole()
    line.proxy.close()
    with pytest.raises(ConnectionError):
        client.sendall(bytes(50_000_000))


def test_a_client_that_connects_just_as_the_proxy_closes_is_released(line):
    is_blocked = threading.Event()

    def block_until_closing():
        is_blocked.set()
        until(lambda: line.proxy._told_to_end)
        with line.proxy._ending:  # `close` holds this lock until it has told the loop to stop.
            pass

    line.proxy.post(block_until_closing)
    assert is_blocked.wait(LIMIT_S)
    client = line.connect()
    line.proxy.close()
    assert receive(client) in ("", "ECONNRESET")
