"""Recognize a command that misses the course's server because it has the address from the system's own manual.

The user may have a server of their own at that address. So the course only gives advice, and never changes the command.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

from labsupport.services.lifecycle.records import ServerRecord

LOCAL_HOSTS = ("localhost", "127.0.0.1", "0.0.0.0", "[::1]")
ADDRESS = r"(?:\w+://)?(?:[^\s@/]*@)?(?P<host>\[::1\]|[^\s:,/]*)(?::(?P<port>\d+))?"


class Default(NamedTuple):
    """A system's usual port, and patterns for the text before an address and before a separate port in a command."""

    port: int
    before_address: str
    before_port: str = ""


def advice(default: Default, arguments: Sequence[str], servers: Sequence[ServerRecord]) -> str:
    """Return a line of advice if the arguments name the default address and none of one system's `servers` has it."""
    if not servers or not _is_named(default, " ".join(arguments)):
        return ""
    if any(server.only(str(default.port)) for server in servers):  # Docker Compose's servers can have it.
        return ""
    return "(Leave out the address if you meant your notebook's server, which has a different one.)"


def _is_named(default: Default, line: str) -> bool:
    address = re.search(rf"(?:^|[ =])(?:{default.before_address}){ADDRESS}", line)
    if address and address["host"] not in LOCAL_HOSTS:
        return False
    if default.before_port and (port := re.search(rf"(?:^|[ =])(?:{default.before_port})(\d+)", line)):
        return int(port[1]) == default.port
    return address is not None and address["port"] in (None, str(default.port))
