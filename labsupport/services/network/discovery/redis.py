"""Notice a Redis client that asks a cluster or a sentinel for addresses, to which it will then connect directly."""

from __future__ import annotations

import re

from labsupport.services.network.discovery import Filter

REDIS_CLUSTER = (
    "a Redis Cluster client connects directly to the node that owns each key. "
    "Call cluster.owner_of(key).pause() instead."
)
REDIS_SENTINEL = (
    "a sentinel gives its clients the Redis primary's own address. "
    "Call redis.leader().pause() instead, or connect a plain client through Proxy(redis.leader())."
)
# A command is an array ("*2") of strings, each of which follows its length ("$7").
QUERIES = {
    REDIS_CLUSTER: re.compile(rb"\*2\r\n\$7\r\nCLUSTER\r\n\$\d\r\n(SLOTS|SHARDS|NODES)\r\n", re.IGNORECASE),
    REDIS_SENTINEL: re.compile(rb"\*\d\r\n\$8\r\nSENTINEL\r\n", re.IGNORECASE),
}
# A client asks right after it has logged in, so later data is not searched.
SEARCHED_BYTES = 2048


class RedisFilter(Filter):
    """A filter that changes nothing, and warns about the clients of Redis Cluster and Sentinel."""

    _start = b""

    def from_client(self, data: bytes) -> None:
        if not self.active or not data:
            return
        self._start += data[: SEARCHED_BYTES - len(self._start)]
        self.active = self._start.startswith(b"*") and len(self._start) < SEARCHED_BYTES
        for warning, query in QUERIES.items():
            if query.search(self._start):
                self.warn(warning)
