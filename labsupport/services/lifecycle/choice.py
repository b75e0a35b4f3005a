"""Choose the running server that a tool or a program in a terminal should use.

A tool can delete data, so the user must choose if these rules, in order, leave more than one server:

1. A variable such as LAB_KAFKA_NODE names a node, or several with commas between them.
2. A process that a kernel has started prefers that kernel's servers.
3. An incident's server comes before older servers and those of the same kernel, but not before another incident's.
"""

from __future__ import annotations

import os
import sys

from labsupport.errors import ServiceError
from labsupport.services.install.pins import Pin
from labsupport.services.lifecycle import records
from labsupport.services.lifecycle.records import ServerRecord


def choose(pin: Pin, command: str, node: str = "") -> ServerRecord:
    """Return the one server of a system that this process should use.

    Args:
        pin: The system.
        command: The user's command, for the advice in an error.
        node: The name or port of a node that the server must have.

    Raises:
        ServiceError: There is no such server, there are several, or it is in an isolated kernel.
    """
    variable = f"LAB_{pin.system.upper()}_NODE"
    servers = [server for server in records.read(pin.system) if not node or server.only(node)]
    if not servers:
        raise ServiceError(
            f"No notebook is running {pin.title}.",
            cause="the cell that starts it has not run, the server was stopped, or the kernel was restarted",
            do=f"run the lesson's cell that starts {pin.title}, or pass the address of a server of your own",
        )
    named = "" if node.isdigit() else os.environ.get(variable, "")
    matching = [server for server in servers if not named or server.only(*named.split(","))]
    if not matching:
        raise ServiceError(
            f"{variable} is {named}, which is not a node of a running {pin.title} server:\n{_listed(servers)}",
            do=f"unset {variable}, or set it to one of these ports",
        )
    reachable = [server for server in matching if server.network == records.network()]
    if not reachable:
        raise ServiceError(
            f"The {pin.title} server of {matching[0].origin} cannot be reached from here.",
            cause="an isolated kernel has a network of its own",
            do=f"run the command in a cell of that notebook, as in: !{command} ...",
        )
    servers = _preferred(reachable)
    if len(servers) > 1:
        newest = max(servers, key=lambda server: server.offered_at)
        ports = ",".join(str(each.port) for each in newest.nodes if not each.is_helper)
        raise ServiceError(
            f"{len(servers)} {pin.title} servers are running:\n{_listed(servers)}",
            do="stop those that you no longer need, or choose one by its ports. "
            f"For the newest, from {newest.origin}, run: {variable}={ports} {command} ...",
        )
    if len(reachable) > 1 and servers[0].is_incident:
        print(f"(Using the {pin.title} server of the incident in {servers[0].origin}.)", file=sys.stderr)
    return servers[0].only(*(node or named).split(",")) or servers[0]


def _preferred(servers: list[ServerRecord]) -> list[ServerRecord]:
    import psutil

    ancestors = {os.getpid(), *(parent.pid for parent in psutil.Process().parents())}
    servers = [server for server in servers if server.owner in ancestors] or servers
    incidents = [server for server in servers if server.is_incident]
    return [server for server in servers if not any(_comes_before(incident, server) for incident in incidents)]


def _comes_before(incident: ServerRecord, other: ServerRecord) -> bool:
    return not other.is_incident and (incident.owner == other.owner or incident.offered_at > other.offered_at)


def _listed(servers: list[ServerRecord]) -> str:
    lines = []
    for server in servers:
        nodes = ", ".join(f"{node.name} on port {node.port}" for node in server.nodes if not node.is_helper)
        lines.append(f"  {server.origin}{' (incident)' if server.is_incident else ''}: {nodes}")
    return "\n".join(lines)
