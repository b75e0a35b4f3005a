"""List the notebook's servers that are down, for the advice below a connection error or a timeout.

The course observes that a server is down, but not that an error came from it: the client may have been connected to
another server, and a timeout may be about anything. So the advice states what is down, and claims no cause.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator, Mapping, Sequence

from labsupport.errors import LabError, ServiceError
from labsupport.kernel.tracebacks import chain
from labsupport.services.lifecycle import client_errors
from labsupport.services.lifecycle.node import Keeper

RPC_CLIENTS = ("grpc", "thrift")  # Their servers are the notebook's own processes, and not services.
SOCKET = "socket"  # This stands for any client, because Python's own errors do not reveal one.


def advice(error: BaseException, services: Sequence[Keeper], names: Mapping[str, object]) -> str:
    """Return a note on each server that is down and that the failing client could have used, or "" if there is none.

    Args:
        error: The exception that a cell raised.
        services: The services that have been started and not stopped.
        names: The notebook's variables, so that the note can show the call that brings a server back.
    """
    client = _failing_client(error, services)
    if not client:
        return ""
    variables = {id(value): name for name, value in list(names.items()) if not name.startswith("_")}
    notes: list[str] = []
    for service in services:
        if client in service.clients or (client == SOCKET and service.clients):
            notes += _nodes_down(service, variables.get(id(service)))
    if client in (*RPC_CLIENTS, SOCKET):
        notes += _processes_down(variables)
    return "\n".join(sorted(notes))


def is_about_server(error: BaseException, services: Sequence[Keeper]) -> bool:
    """Return whether an error is a `ServiceError`, or a lost connection or a timeout of these services' clients."""
    return isinstance(error, ServiceError) or bool(_failing_client(error, services))


def _failing_client(error: BaseException, services: Sequence[Keeper]) -> str:
    """Return the package that has reported a connection error or a timeout, or "" for any other error."""
    if isinstance(error, LabError):  # It has its own advice.
        return ""
    packages = {*RPC_CLIENTS, *(package for service in services for package in service.clients)}
    for each in chain(error):
        package = type(each).__module__.partition(".")[0]
        never_connected = package == "grpc" and type(each).__name__ == "FutureTimeoutError"
        if never_connected or client_errors.is_connection_error(each, packages):
            return package
        # Python 3.10 has separate TimeoutError classes in builtins, asyncio and concurrent.futures.
        is_timeout = package in ("builtins", "asyncio", "concurrent") and type(each).__name__ == "TimeoutError"
        is_cut_short = package == "asyncio" and isinstance(each, EOFError)
        if isinstance(each, ConnectionError) or is_timeout or is_cut_short:
            return SOCKET
    return ""


def _nodes_down(service: Keeper, variable: str | None) -> Iterator[str]:
    for index, node in enumerate(service._nodes):
        if node.state != "running" or node._is_booting:
            happened, remedy = node.what_happened()
            name = node.name if len(service._nodes) > 1 else service.pin.title  # The pictures use the same name.
            yield _note(f"{name} {happened}", remedy, variable and f"{variable}.nodes[{index}]")


def _processes_down(variables: Mapping[int, str]) -> Iterator[str]:
    module = sys.modules.get("labsupport.workbench.process")
    for process in module.spawned() if module else ():
        variable = variables.get(id(process))
        if process.state == "paused":
            yield _note(f"the process {process.name} is paused", "resume", variable)
        elif process.state == "stopped" and process._glance(1)[0] == "killed":
            yield _note(f"the process {process.name} is not running (it was killed)", "restart", variable)


def _note(observation: str, remedy: str, expression: str | None) -> str:
    action = f"run `{expression}.{remedy}()`" if expression else f"{remedy} it"
    return f"Note: {observation}.\nIf this cell needs it, {action}."
