"""Probe a Redis server with the redis-py client."""

from __future__ import annotations

import contextlib
import socket
from collections.abc import Iterator
from typing import Any

from labsupport.services.probes import NotYet


@contextlib.contextmanager
def connected(port: int, password: str, timeout_s: float = 0.3) -> Iterator[Any]:
    """Yield a Redis client that does not retry. Any Redis error is raised as `NotYet`."""
    import redis

    try:
        # Creating a client takes milliseconds, which each poll of a starting server would take from that server.
        socket.create_connection(("127.0.0.1", port), timeout_s).close()
    except OSError as error:
        raise NotYet(str(error)) from None
    try:
        options: Any = {"retry": None, "protocol": 2, "decode_responses": True}
        with redis.Redis(port=port, password=password, socket_timeout=timeout_s, **options) as client:
            yield client
    except redis.RedisError as error:
        raise NotYet(str(error)) from None
