"""Reserve free loopback ports for services, so that no two of the course's processes choose the same port.

A service binds a port shortly after reserving it, and again when a node restarts. Notebooks, graders and tests start
the same systems concurrently, so a client could otherwise reach another process's server without noticing. A
reservation therefore binds the UDP port with the same number, which none of the systems uses. The kernel grants that
port to only one process, and releases it when the process exits.

Ports are chosen below the ephemeral range, which starts at 32768 on Linux. A port from ``bind(0)`` lies in that range,
so an outgoing connection could take it just before the server binds it.
"""

from __future__ import annotations

import contextlib
import os
import random
import socket

HOST = "127.0.0.1"
LOWEST, HIGHEST = 20000, 32700
_draw = random.SystemRandom()
# A reservation may last until the process exits, so it is a plain file descriptor and not a socket object.
_claims: dict[int, int] = {}


def is_free(port: int) -> bool:
    """Return whether a server could listen on the TCP port `port` now."""
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((HOST, port))
        except OSError:
            return False
    return True


def holder(port: int) -> str:
    """Describe the process that listens on `port`, as in "nats-server, process 4711", or return "" if it is unknown."""
    import psutil

    with contextlib.suppress(psutil.Error):  # On macOS, only root may list the connections.
        for connection in psutil.net_connections("tcp"):
            is_listener = connection.status == psutil.CONN_LISTEN
            if is_listener and connection.pid and connection.laddr and connection.laddr.port == port:
                return f"{psutil.Process(connection.pid).name()}, process {connection.pid}"
    return ""


def draw(count: int) -> list[int]:
    """Reserve and return `count` free ports. Release them with `give_back` after the service has stopped."""
    found: list[int] = []
    while len(found) < count:
        port = _draw.randrange(LOWEST, HIGHEST)
        claim = socket.socket(type=socket.SOCK_DGRAM)
        try:
            claim.bind((HOST, port))
        except OSError:  # Another service of the course has reserved this port.
            claim.close()
            continue
        if not is_free(port):
            claim.close()
            continue
        _claims[port] = claim.detach()
        found.append(port)
    return found


def free_port() -> int:
    """Reserve a port for a server of your own, so that its clients find it again after a restart.

    >>> import socket
    >>> from labsupport import free_port
    >>> port = free_port()
    >>> with socket.create_server(("127.0.0.1", port)) as server:
    ...     server.getsockname()[1] == port
    True
    """
    return draw(1)[0]


def give_back(ports: list[int]) -> None:
    for port in ports:
        os.close(_claims.pop(port))
