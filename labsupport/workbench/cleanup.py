"""Stop everything that a notebook has started."""

from __future__ import annotations

from labsupport.observe.kernel_tap import close_kernel_tap
from labsupport.services.lifecycle.base import stop_services
from labsupport.services.rpc_servers import stop_rpc_servers
from labsupport.view import open_views
from labsupport.workbench.crashes import fork_server
from labsupport.workbench.process import stop_processes


def clean_up() -> None:
    """Stop the processes and the servers that this notebook has started. Their cells can start them again.

    >>> from labsupport import Redis, clean_up, running_services
    >>> server = Redis().start()
    >>> clean_up()
    >>> running_services()
    []
    """
    open_views.close_all()
    stop_processes()
    fork_server.clear()
    stop_rpc_servers()
    stop_services()
    close_kernel_tap()
