"""Use the external servers whose addresses are in a `LAB_*_URL` variable, instead of starting local processes."""

from __future__ import annotations

import inspect
from collections.abc import Sequence

from labsupport.errors import ServiceError
from labsupport.processes.notebook_kernel import ipython_shell
from labsupport.services.lifecycle.display import without_password
from labsupport.services.lifecycle.node import ForeignNode, Keeper, ServiceNode
from labsupport.services.probes import connect

CONNECT_TIMEOUT_S = 5.0


def reachable_nodes(service: Keeper, urls: Sequence[str]) -> list[ServiceNode]:
    """Return a node of `service` for each URL, after checking that each server accepts a connection.

    Raises:
        SetupError: A URL is malformed.
        ServiceError: A server is not reachable.
    """
    nodes: list[ServiceNode] = [
        ForeignNode(service, f"{service.pin.system}-{index}", url) for index, url in enumerate(urls)
    ]
    variable = service.pin.variable
    for node in nodes:
        try:
            connect(node.port, CONNECT_TIMEOUT_S, node.host).close()
        except OSError as error:
            raise ServiceError(
                f"{service.title} is not responding at {without_password(node.url)}, the address in {variable}.",
                cause=str(error),
                do=f"start the server at that address, or unset {variable} so that the course starts its own",
            ) from None
    return nodes


def is_called_from_cell() -> bool:
    """Return whether the nearest caller outside `labsupport.services` is a notebook's code, and not a check's."""
    frame = inspect.currentframe()
    while frame and frame.f_globals.get("__name__", "").startswith("labsupport.services."):
        frame = frame.f_back
    shell = ipython_shell()
    return frame is not None and frame.f_globals is getattr(shell, "user_global_ns", None)


def report_ignored_variable(service: Keeper, size: int, *, needs_own_processes: bool) -> None:
    """Print why a service of `size` nodes starts local processes, if its variable names an external server."""
    if urls := service.pin.addresses():
        reason = f"it needs {size} nodes, and the variable lists {len(urls)}"
        if needs_own_processes:
            reason = "it needs to control the server's processes or settings"
        print(f"This notebook ignores {service.pin.variable} here and starts its own {service.title}: {reason}.")
