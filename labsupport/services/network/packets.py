"""Make the kernel drop the packets that arrive for a TCP socket, so that its peer gets no acknowledgement.

A relay that merely stops reading is not a partition: its kernel still completes handshakes, and acknowledges data and
keepalive probes. On Linux, a socket can demand a minimum time to live (TTL) of its packets, which is meant for routers
(https://www.rfc-editor.org/rfc/rfc5082). Hosts send with a TTL of 64, so a minimum of 255 drops everything. Unlike a
firewall rule, and unlike a socket filter on recent kernels, this needs no privileges.

On other systems, and for a socket that has been closed, these functions do nothing.
"""

from __future__ import annotations

import contextlib
import socket
import struct

from labsupport.processes import platforms

# These options are from linux/in.h, linux/in6.h, linux/tcp.h and asm-generic/socket.h.
IP_MINTTL = 21
IPV6_MINHOPCOUNT = 73
TCP_INFO = 11
SO_MEMINFO = 55
MAX_TTL = 255
TCPI_UNACKED = struct.Struct("24xI")  # This selects one field of `struct tcp_info`.
TCPI_DATA_SEGS_IN = struct.Struct("152xI")
TCPI_DATA_SEGS_OUT = struct.Struct("156xI")
SK_MEMINFO_DROPS = struct.Struct("32xI")  # This selects one of the counters of SO_MEMINFO.


def set_dropping(sock: socket.socket, is_dropping: bool) -> None:
    """Start or stop dropping the packets for a socket. The connections of a listener inherit its setting."""
    if platforms.PORTABLE:
        return
    is_ipv6 = sock.family == socket.AF_INET6
    level, option = (socket.IPPROTO_IPV6, IPV6_MINHOPCOUNT) if is_ipv6 else (socket.IPPROTO_IP, IP_MINTTL)
    with contextlib.suppress(OSError):
        sock.setsockopt(level, option, MAX_TTL if is_dropping else 0)


def count_dropped(sock: socket.socket) -> int:
    """Return the number of packets for a socket that the kernel has dropped."""
    return _read(sock, socket.SOL_SOCKET, SO_MEMINFO, SK_MEMINFO_DROPS)


def count_unacknowledged(sock: socket.socket) -> int:
    """Return the number of segments that a connected socket has sent, and that its peer has yet to acknowledge."""
    return _read(sock, socket.IPPROTO_TCP, TCP_INFO, TCPI_UNACKED)


def count_data_segments(sock: socket.socket) -> int:
    """Return the number of segments with data that a connected socket has sent and received."""
    return sum(_read(sock, socket.IPPROTO_TCP, TCP_INFO, field) for field in (TCPI_DATA_SEGS_IN, TCPI_DATA_SEGS_OUT))


def _read(sock: socket.socket, level: int, option: int, field: struct.Struct) -> int:
    if not platforms.PORTABLE:
        with contextlib.suppress(OSError, struct.error):
            return field.unpack(sock.getsockopt(level, option, field.size))[0]
    return 0
