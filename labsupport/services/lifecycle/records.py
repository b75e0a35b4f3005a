"""Record a notebook's running servers, so that the same user's other processes can find them.

A record contains passwords, so it lies in a private directory. That directory's name identifies the process that owns
the server. A record counts only while that process runs, even if a SIGKILL has left the file behind.
"""

from __future__ import annotations

import contextlib
import json
import os
import tempfile
from pathlib import Path
from typing import NamedTuple

from labsupport.errors import ServiceError
from labsupport.files import locked, write_atomically
from labsupport.processes import orphans, reaper

FILE = "server-record.json"


class NodeRecord(NamedTuple):
    """One process of a server. The node of an external server has no `directory`, and a stopped node has no `pid`."""

    name: str
    url: str
    host: str
    port: int
    directory: str
    pid: int | None
    is_helper: bool = False  # A helper, such as a Redis sentinel, is used only if the user names it.


class ServerRecord(NamedTuple):
    """Everything that a tool needs in order to reach a server.

    Attributes:
        system: The system's lowercase name.
        directory: A private directory, which holds the record and any files that the tools need.
        owner: The ID of the process that started the server.
        origin: Where the server was started, such as the notebook's name.
        network: The owner's network namespace.
        nodes: The server's processes.
        details: Values that only this system's tools understand.
        is_incident: Whether the server belongs to an incident.
        offered_at: The Unix time at which the server became available to the tools.
    """

    system: str
    directory: str
    owner: int
    origin: str
    network: str
    nodes: list[NodeRecord]
    details: dict[str, str]
    is_incident: bool = False
    offered_at: float = 0.0

    def running(self) -> list[NodeRecord]:
        """Return the nodes that are neither stopped nor paused, or raise a `ServiceError` if there is none."""
        states = {node: self._state_of(node) for node in self.nodes if not node.is_helper}
        if running := [node for node, state in states.items() if state == "running"]:
            return running
        described = ", ".join(f"{node.name} is {state}" for node, state in states.items())
        raise ServiceError(f"The server cannot respond: {described}.", do=f"call its .recover() in {self.origin}")

    def addresses(self) -> str:
        """Return the addresses of the running nodes, as in "127.0.0.1:9092,127.0.0.1:9093"."""
        return ",".join(f"{node.host}:{node.port}" for node in self.running())

    def only(self, *names_or_ports: str) -> ServerRecord | None:
        """Return this record with only the given nodes, or None if the server has none of them."""
        wanted = set(names_or_ports)
        nodes = [node._replace(is_helper=False) for node in self.nodes if wanted & {node.name, str(node.port)}]
        return self._replace(nodes=nodes) if nodes else None

    def _state_of(self, node: NodeRecord) -> str:
        import psutil

        if not node.directory:
            return "running"
        with contextlib.suppress(psutil.Error):
            if node.pid and (process := psutil.Process(node.pid)).ppid() == self.owner:  # A PID can be reused.
                states = {psutil.STATUS_STOPPED: "paused", psutil.STATUS_ZOMBIE: "stopped"}
                return states.get(process.status(), "running")
        return "stopped"


def network() -> str:
    """Return the name of this process's network namespace, or "" if the system has none."""
    try:
        return os.readlink("/proc/self/ns/net")
    except OSError:
        return ""


def key_of(directory: Path) -> str:
    """Return the random end of the name of a record's directory. It identifies the server, and is no secret."""
    return directory.name.rpartition("-")[2]


def write(record: ServerRecord) -> None:
    """Create or replace a record."""
    with locked(Path(record.directory)):
        write_atomically(Path(record.directory, FILE), json.dumps(record._asdict()), durable=False)


def read(system: str) -> list[ServerRecord]:
    """Return the records of this user's running servers of one system."""
    found = []
    for path, parts in reaper.directories_in(os.path.realpath(tempfile.gettempdir()), orphans.machine()):
        # Most directories have no record, and another release's record may have other fields.
        with contextlib.suppress(OSError, ValueError, TypeError):
            if os.lstat(path).st_uid != os.getuid():  # Root must not run a program that another user's record names.
                continue
            record = ServerRecord(**json.loads(Path(path, FILE).read_bytes()))
            if record.system == system and reaper.start_time(int(parts["pid"])) == int(parts["start"]):
                found.append(record._replace(nodes=[NodeRecord(*node) for node in record.nodes]))
    return sorted(found, key=lambda record: (record.origin, record.directory))
