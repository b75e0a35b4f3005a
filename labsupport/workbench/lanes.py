"""Give each connection of a watched cell its lane, and its way through the wiretap.

Connections with one name share a lane if they follow one another. Those that are open together get a lane each.
"""

from __future__ import annotations

import collections
import socket
import weakref
from collections.abc import Callable, Collection, Iterable, Mapping
from typing import Any

from labsupport.observe.rerouting import Router
from labsupport.observe.wiretap.lenient import LenientTap, running_servers
from labsupport.workbench.client_names import DEFAULT_NAME, client_name

SEPARATOR = "\n"  # This separates a name from its number, and occurs in no process's name.
MAX_NAMESAKES = 8  # Further connections share the last lane.

# This holds the client that last used a lane to reach a server. It may stay connected after its cell has ended.
_users: weakref.WeakValueDictionary[tuple[str, object], Any] = weakref.WeakValueDictionary()


class LaneRouter(Router):
    """Routes the connections of one watched cell.

    Attributes:
        has_other_ports: Whether the cell has connected to something that is not one of the running services.
    """

    def __init__(self, tap: LenientTap, namespace: dict[str, Any]) -> None:
        self.has_other_ports = False
        self._tap = tap
        self._namespace = namespace
        self._taken: set[tuple[str, object]] = set()

    def port_for(self, connection: socket.socket, port: int) -> int:
        name = None if self._tap.closed else client_name(self._namespace)
        if name is None:
            return port
        server = running_servers().get(port)
        if server is None:
            self.has_other_ports = True
        if server is None or server.is_down():  # The tap would accept a connection that the server refuses.
            return port
        lane = self._free_lane(name, port)
        _users[lane, port] = connection
        return self._tap.routes(lane, [server])[port]

    def create(self, scheme: str, construct: Callable[[Mapping[int, int]], Any]) -> Any:
        name = None if self._tap.closed else client_name(self._namespace)
        if name is None:
            return construct({})
        lane = self._free_lane(name, scheme)
        client = construct(
            self._tap.routes(lane, [each for each in running_servers().values() if each.scheme == scheme])
        )
        if hasattr(client, "closed"):
            _users[lane, scheme] = client
        else:
            self._taken.add((lane, scheme))
        return client

    def grpc_lane(self, channel: object) -> str:
        """Return the lane of a new gRPC channel."""
        return self._free_lane(client_name(self._namespace) or DEFAULT_NAME, "grpc")

    def _free_lane(self, name: str, server: object) -> str:
        lanes = [f"{name}{SEPARATOR}{number}" for number in range(MAX_NAMESAKES)]
        free = (
            lane for lane in lanes if (lane, server) not in self._taken and not _is_open(_users.get((lane, server)))
        )
        return next(free, lanes[-1])


def titles(lanes: Iterable[str], reserved: Collection[str]) -> dict[str, str]:
    """Return the title of each lane. It has a number only if another lane or a name in `reserved` has that name."""
    names = {lane: lane.partition(SEPARATOR)[0] for lane in lanes}
    totals = collections.Counter([*names.values(), *reserved])
    result = {}
    for lane, name in names.items():
        result[lane] = name
        if SEPARATOR in lane and totals[name] > 1:
            numbered = (f"{name} {number}" for number in range(1, len(names) + 2))
            result[lane] = next(title for title in numbered if title not in (*result.values(), *names))
    return result


def _is_open(client: Any) -> bool:
    return client is not None and (client.fileno() >= 0 if isinstance(client, socket.socket) else not client.closed)
