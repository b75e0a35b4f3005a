"""Stop everything that a notebook has started."""

from __future__ import annotations

import dataclasses

from labsupport.observe.kernel_tap import close_kernel_tap
from labsupport.processes.notebook_kernel import cells_run
from labsupport.services.lifecycle.base import Service, running_services, stop_services
from labsupport.services.rpc_servers import stop_rpc_servers
from labsupport.view import open_views
from labsupport.workbench.crashes import fork_server
from labsupport.workbench.process import spawned, stop_processes


@dataclasses.dataclass(frozen=True)
class CleanUp:
    """One call of `clean_up`, for the note below a later error.

    Attributes:
        services: The services that it stopped.
        cells_run: How many cells the kernel had run by then.
    """

    services: list[Service]
    cells_run: int


done: list[CleanUp] = []


def has_work() -> bool:
    """Return whether there is a server or a process for `clean_up` to stop."""
    return bool(running_services() or spawned())


def clean_up() -> None:
    """Stop the processes and the servers that this notebook has started. Their cells can start them again.

    >>> from labsupport import Redis, clean_up, running_services
    >>> server = Redis().start()
    >>> clean_up()
    >>> running_services()
    []
    """
    done.append(CleanUp(running_services(), len(cells_run())))
    open_views.close_all()
    stop_processes()
    fork_server.clear()
    stop_rpc_servers()
    stop_services()
    close_kernel_tap()
