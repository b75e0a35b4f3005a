"""Give each connection of a watched cell its lane, and its way through the wiretap.

Connections with one name share a lane if they follow one another. Those that are open together get a lane each.
"""

from __future__ import annotations

import collections
import dataclasses
import itertools
import socket
import weakref
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from labsupport.observe.rerouting import Router
from labsupport.observe.rpc.server import serving
from labsupport.observe.wiretap import WireEvent
from labsupport.observe.wiretap.lenient import LenientTap, running_servers
from labsupport.services.lifecycle.base import running_services
from labsupport.services.network.proxy import proxied_ports
from labsupport.workbench.client_names import DEFAULT_NAME, client_name

SEPARATOR = "\n"  # This separates a name from its number, and occurs in no process's name.
KERNEL = ""  # This stands for the kernel among the names of the processes.
MAX_NAMESAKES = 8  # Further connections share the last lane.

# This holds the client that last used a lane to reach a server. It may stay connected after its cell has ended.
_users: weakref.WeakValueDictionary[tuple[str, object], Any] = weakref.WeakValueDictionary()
tapped_ports: set[int] = set()  # The clients that connect in C have been led to these ports.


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
        _, server_port = proxied_ports().get(port, (None, port))
        server = running_servers().get(server_port)
        if server is None:
            self.has_other_ports = True
        if server is None or server.is_down():  # The tap would accept a connection that the server refuses.
            return port
        lane = self._free_lane(name, server_port)
        _users[lane, server_port] = connection
        return self._tap.routes(lane, [server])[port]

    def create(self, scheme: str, construct: Callable[[Mapping[int, int]], Any]) -> Any:
        name = None if self._tap.closed else client_name(self._namespace)
        if name is None:
            return construct({})
        lane = self._free_lane(name, scheme)
        routes = self._tap.routes(lane, [each for each in running_servers().values() if each.scheme == scheme])
        tapped_ports.update(routes.values())
        client = construct(routes)
        if hasattr(client, "closed"):
            _users[lane, scheme] = client
        else:
            self._taken.add((lane, scheme))
        return client

    def _free_lane(self, name: str, server: object) -> str:
        handler, service = serving.get()
        if service and name not in self._namespace:  # A gRPC handler has opened a connection of its own.
            return grpc_lane(KERNEL, handler, service)
        lanes = [f"{name}{SEPARATOR}{number}" for number in range(MAX_NAMESAKES)]
        free = (
            lane for lane in lanes if (lane, server) not in self._taken and not _is_open(_users.get((lane, server)))
        )
        return next(free, lanes[-1])


def grpc_lane(process: str | None, server: int, service: str) -> str:
    """Return the lane of one end of a gRPC call. A server outside the spawned processes is named after its service."""
    return process or f"{service or DEFAULT_NAME}{SEPARATOR}{server}"


def titles(messages: Iterable[WireEvent]) -> dict[str, str]:
    """Return the title of each lane.

    Lanes with one name are drawn as one, unless they are servers, or talk to each other or to the same party.
    """
    contacts: dict[str, set[str]] = collections.defaultdict(set)
    servers = set()
    for message in messages:
        servers.add(message.peer)
        ends = list(filter(None, (message.who, message.peer)))
        for lane in ends:
            contacts[lane].update(ends)
    result = {lane: lane for lane in contacts if SEPARATOR not in lane}
    namesakes = collections.defaultdict(list)
    for lane in contacts:
        if lane not in result:
            namesakes[lane.partition(SEPARATOR)[0]].append(lane)
    for name, lanes in namesakes.items():
        is_ambiguous = name in result or any(contacts[a] & contacts[b] for a, b in itertools.combinations(lanes, 2))
        is_ambiguous |= len(servers.intersection(lanes)) > 1
        numbered = (title for number in itertools.count(1) if (title := f"{name} {number}") not in contacts)
        result |= {lane: next(numbered) if is_ambiguous else name for lane in lanes}
    return result


def with_distinct_servers(messages: Sequence[WireEvent], tap: LenientTap, names: Mapping[int, str]) -> list[WireEvent]:
    """Tell servers with the same title apart, by the variables that `names` has for them, or else by their ports."""
    behind = tap.server_ports()
    ports = collections.defaultdict(set)
    for message in messages:
        if not message.is_routine and message.origin[1] in behind:
            ports[message.peer].add(behind[message.origin[1]])
    variables = {node.port: names.get(id(service)) for service in running_services() for node in service._nodes}

    def renamed(message: WireEvent) -> WireEvent:
        port = behind.get(message.origin[1])
        if port is None or len(ports[message.peer]) < 2:
            return message
        return dataclasses.replace(message, peer=f"{message.peer} ({variables.get(port) or f'port {port}'})")

    return list(map(renamed, messages))


def _is_open(client: Any) -> bool:
    return client is not None and (client.fileno() >= 0 if isinstance(client, socket.socket) else not client.closed)
