"""Identify the system that a proxy targets, whose class says whether its clients stay behind the proxy."""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Iterator
from typing import Any

from labsupport import services
from labsupport.services.network.discovery import Address
from labsupport.services.probes import host_and_port

# Each function returns running services. `lifecycle` adds its own, because this package must not import it.
service_sources: list[Callable[[], list[Any]]] = []


def identify(scheme: str, address: Address) -> dict[str, str]:
    """Return the lowercase names of the systems that have `address` in a URL, each with its warning or ""."""
    found = {service.pin.system: service._bypass_warning_for(node) for service, node in _nodes_at(address)}
    # Only the URL's scheme can identify a server that is not among the running services.
    for name in services.SYSTEMS:
        if not found and name.lower() == scheme:
            found[scheme] = getattr(services, name).bypass_warning
    return found


def default_port(scheme: str) -> int:
    """Return the port for a URL that has none, or 0. This imports the modules of all systems."""
    # Of the course's HTTP services, only etcd has a well-known port.
    kinds = [services.Etcd, *services.kinds()]
    return next((kind.default_port for kind in kinds if scheme == (kind.scheme or kind.pin.system)), 0)


def _nodes_at(address: Address) -> Iterator[tuple[Any, Any]]:
    for source in service_sources:
        for service in source():
            for node in service._everybody():
                with contextlib.suppress(ValueError):  # A Celery worker's URL is its broker's, which may lack a port.
                    if canonical(*host_and_port(node.url, service.default_port)) == canonical(*address):
                        yield service, node


def canonical(host: str, port: int) -> Address:
    """Return an address in a form that is suitable for comparisons."""
    return "127.0.0.1" if host == "localhost" else host, port
