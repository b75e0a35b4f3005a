"""Tell whether a function uses a connection that a premature call could break for good.

Until the program has started, its queue or table may not exist. After a request for it, RabbitMQ closes the channel,
and PostgreSQL aborts the transaction. The sockets show such a connection, whichever object or thread holds it.
"""

from __future__ import annotations

import contextlib
import socket

import psutil

from labsupport.observe.sweep.brokers import is_declaration
from labsupport.observe.wiretap import WireEvent
from labsupport.observe.wiretap.lenient import running_servers
from labsupport.processes import platforms

STATELESS_SCHEMES = ("redis", "http")  # Here a failed request has no effect on the next one.
BYTES_ACKED = slice(120, 128)  # This is a field of Linux's struct tcp_info.


def session_ports() -> set[int]:
    """Return the ports of the running servers that keep state for a connection."""
    return {port for port, server in running_servers().items() if server.scheme not in STATELESS_SCHEMES}


def may_create(event: WireEvent) -> bool:
    """Return whether a request may create a queue, a table or a column."""
    is_schema_change = event.kind == "command" and any(word.upper() in ("CREATE", "ALTER") for word in event.words)
    return is_schema_change or is_declaration(event)


def usage() -> dict[int, object]:
    """Return a value that differs from an earlier one if this process may have used a lasting session in between."""
    ports = session_ports()
    connections = platforms.sockets_of(psutil.Process(), "tcp") if ports else []
    return {each.laddr.port: _sent(each.fd) for each in connections if each.raddr and each.raddr.port in ports}


def _sent(descriptor: int) -> object:
    if not platforms.PORTABLE:
        kind = socket.SOCK_STREAM | socket.SOCK_NONBLOCK  # With this flag, Python leaves the socket's mode alone.
        with contextlib.suppress(OSError), socket.fromfd(descriptor, socket.AF_INET, kind) as duplicate:
            count = duplicate.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, BYTES_ACKED.stop)[BYTES_ACKED]
            if any(count):
                return count
    return object()  # Without a count, every open session may have been used.
