"""Provide servers such as RabbitMQ and Redis to the checks that run in one grading process.

Each server's size is limited, and a server is reused where that is safe.

RabbitMQ uses more CPU time to start than most checks do, so it is reused, with a new namespace for each check. NATS,
Redis and gRPC servers start quickly, so each check gets new ones that hold no earlier state.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import TYPE_CHECKING

from labsupport.checks.run import Decided
from labsupport.errors import ServiceError
from labsupport.instructor.grading.execution.pace import every
from labsupport.node.verdict import Outcome

if TYPE_CHECKING:
    from labsupport.services import Service

# A server is killed if its memory and its files together exceed this size. Kafka, the largest server, normally needs
# about a third of it.
MAX_SERVER_MB = 600
# A server's size is measured this often, so that an answer that writes endlessly cannot exceed the limit by much.
POLL_INTERVAL_S = 0.5


class Servers(contextlib.AbstractContextManager["Servers"]):
    """Lends servers to one check at a time; use it as a context manager."""

    def __init__(self) -> None:
        self._kept: dict[type[Service], Service] = {}

    @contextlib.contextmanager
    def lend(self, kind: type[Service]) -> Iterator[Service]:
        """Yield a running server, which the check may kill and restart.

        A server that supports namespaces is reused, because each check works in a namespace of its own. It is discarded
        if the check leaves it stopped or large, or raises `ServiceError`.

        Raises:
            Decided: The answer wrote too much to the server, which was therefore killed.
        """
        server = self._kept.pop(kind, None)
        if server and server.nodes[0].state != "running":  # The server crashed between two checks.
            server.stop()
            server = None
        server = server or kind().start(external=False)
        is_sound, filled_mb = True, 0.0

        def look() -> None:
            nonlocal filled_mb
            if (size_mb := server.size_mb()) > MAX_SERVER_MB:
                filled_mb = size_mb
                with contextlib.suppress(ServiceError):  # The server may have exited already.
                    server.nodes[0].kill()

        try:
            with every(POLL_INTERVAL_S, look):
                yield server
        except ServiceError:
            is_sound = False
            raise
        finally:
            runs = server.nodes[0].state == "running"
            if is_sound and runs and hasattr(kind, "namespace") and server.size_mb() < MAX_SERVER_MB / 2:
                self._kept[kind] = server
            else:
                server.stop()
            if filled_mb:
                raise Decided(
                    Outcome.FAIL,
                    (
                        f"your code wrote {filled_mb:.0f} MB to {server.title} without finishing; look for an "
                        "endless loop"
                    ),
                )

    def __exit__(self, *_: object) -> None:
        for server in self._kept.values():
            server.stop()
