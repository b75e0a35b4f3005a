"""Print what sockets observe during a partition, once with nftables and once with `Proxy`, as JSON.

Run this under ``unshare --map-root-user --net``. It then has a network namespace of its own for the clients, and
creates a second one for the server. A socket stays in the namespace in which it was created, so one process
holds both ends. No outcome depends on the machine's speed: each is an event that must happen, or one that never can.
"""

import contextlib
import errno
import json
import os
import select
import socket
import subprocess
import sys

from labsupport.processes import linux
from labsupport.services import Proxy
from labsupport.services.network import packets
from tests.support.waiting import LIMIT_S, until

CLIENT_HOST = "10.0.0.1"
SERVER_HOST = "10.0.0.2"
# The rule is in the input hook, because a drop in the output hook would be reported to the sender.
DROP_TCP = "add table inet cut; add chain inet cut incoming { type filter hook input priority 0; }; "
DROP_TCP += "add rule inet cut incoming meta l4proto tcp drop"


class TwoHosts:
    """Two network namespaces, which a veth pair connects."""

    def __init__(self, ip, nft):
        self.nft = nft
        self.client = os.open("/proc/self/ns/net", os.O_RDONLY)
        linux.libc_call("unshare", linux.CLONE_NEWNET)
        self.server = os.open("/proc/self/ns/net", os.O_RDONLY)
        peer = f"/proc/{os.getpid()}/fd/{self.client}"
        subprocess.run([ip, "link", "add", "server", "type", "veth", "peer", "client", "netns", peer], check=True)
        for name, host in (("server", SERVER_HOST), ("client", CLIENT_HOST)):
            linux.libc_call("setns", getattr(self, name), linux.CLONE_NEWNET)
            script = f"address add {host}/24 dev {name}\nlink set {name} up\nlink set lo up\n"
            subprocess.run([ip, "-batch", "-"], input=script, text=True, check=True)

    def listen(self):
        linux.libc_call("setns", self.server, linux.CLONE_NEWNET)
        listener = socket.create_server((SERVER_HOST, 0))
        linux.libc_call("setns", self.client, linux.CLONE_NEWNET)
        return listener

    def blackhole(self):
        self._on_both(DROP_TCP)

    def heal(self):
        self._on_both("delete table inet cut")

    def _on_both(self, commands):
        for namespace in (self.server, self.client):
            linux.libc_call("setns", namespace, linux.CLONE_NEWNET)
            subprocess.run([self.nft, commands], check=True)


def enable_keepalive(end):
    end.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
    for option in (socket.TCP_KEEPCNT, socket.TCP_KEEPINTVL, socket.TCP_KEEPIDLE):
        end.setsockopt(socket.IPPROTO_TCP, option, 1)


def receive(end):
    """Return the next data as text, or the name of the error that the kernel reports."""
    try:
        return end.recv(100).decode()
    except OSError as error:
        return errno.errorcode.get(error.errno, "nothing happened")


def observe(network, address, listener):
    """Return the outcome of each situation in one partition of `network`."""
    listener.settimeout(LIMIT_S)

    def accept():
        server = listener.accept()[0]
        server.settimeout(LIMIT_S)
        return server

    def connect():
        client = socket.create_connection(address, LIMIT_S)
        server = accept()
        server.sendall(b"hello")
        assert receive(client) == "hello"
        until(lambda: not packets.count_unacknowledged(server))  # Only an idle connection sends keepalive probes.
        return client, server

    idle, impatient, patient, pushed = (connect() for _ in range(4))
    network.blackhole()
    outcomes = {}

    enable_keepalive(idle[0])
    enable_keepalive(idle[1])
    impatient[0].setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 500)
    impatient[0].sendall(b"lost")
    patient[0].sendall(b"request")
    pushed[1].sendall(b"push")
    try:
        with socket.create_connection(address, 0.3) as abandoned:
            abandoned.sendall(b"abandoned")
        outcomes["connect"] = "connected"
    except TimeoutError:
        outcomes["connect"] = "timed out"
    waiting = socket.socket()
    waiting.setblocking(False)
    waiting.connect_ex(address)

    outcomes["idle client with keepalive"] = receive(idle[0])
    outcomes["idle server with keepalive"] = receive(idle[1])
    outcomes["write with TCP_USER_TIMEOUT"] = receive(impatient[0])
    readable, writable, _ = select.select([listener, patient[1], pushed[0]], [waiting], [], 0)
    outcomes["events before the recovery"] = len(readable + writable)

    network.heal()
    outcomes["pending write"] = receive(patient[1])
    outcomes["pending write of the server"] = receive(pushed[0])
    waiting.settimeout(LIMIT_S)
    waiting.sendall(b"waited")
    outcomes["first new connection"] = receive(accept())
    impatient[1].sendall(b"anybody there?")
    outcomes["server of the write that timed out"] = receive(impatient[1])
    return outcomes


def main(ip, nft):
    hosts = TwoHosts(ip, nft)
    with contextlib.ExitStack() as stack:
        remote = stack.enter_context(hosts.listen())
        outcomes = {"nftables": observe(hosts, remote.getsockname(), remote)}
        local = stack.enter_context(socket.create_server(("127.0.0.1", 0)))
        proxy = stack.enter_context(Proxy(f"127.0.0.1:{local.getsockname()[1]}"))
        outcomes["proxy"] = observe(proxy, ("127.0.0.1", proxy.port), local)
    print(json.dumps(outcomes))


if __name__ == "__main__":
    main(*sys.argv[1:])
