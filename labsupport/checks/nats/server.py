"""Borrow a NATS server for one check, and remove the check's streams afterward."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

from labsupport.checks.run import Run
from labsupport.checks.stage import SERVERS_S
from labsupport.services import Nats
from labsupport.services.probes import nats as wire_nats


@contextlib.contextmanager
def lent(run: Run) -> Iterator[tuple[str, wire_nats.NatsConnection]]:
    """Borrow a NATS server, and yield its URL and a connection to it. On exit, delete the streams created meanwhile."""
    with run.lend(Nats) as server, wire_nats.NatsConnection(server.url, SERVERS_S) as client:
        before = client.jetstream("STREAM.NAMES", timeout_s=SERVERS_S)["streams"] or []
        try:
            yield server.url, client
        finally:
            after = client.jetstream("STREAM.NAMES", timeout_s=SERVERS_S)["streams"] or []
            for name in set(after).difference(before):
                client.jetstream(f"STREAM.DELETE.{name}", timeout_s=SERVERS_S)
