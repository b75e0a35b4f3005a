"""Keep a client behind a `Proxy` although its server advertises other addresses, or report that this is impossible.

    systems           identifies the system at an address, and returns the warning that its class declares
    kafka, nats       replace the advertised addresses in a connection with addresses of the proxy
    kafka_responses   locates the addresses in one Kafka response
    redis             notices a client that asks for addresses

Every connection passes through one `Filter` per protocol. A filter recognizes its protocol from the first bytes, so it
also works for a server that the course did not start. It neither changes nor delays the data of other protocols.
"""

from __future__ import annotations

from collections.abc import Callable

Address = tuple[str, int]
Reroute = Callable[[Address], Address]


class Filter:
    """An observer of one connection, which may change the data that the client receives.

    Args:
        reroute: a function that returns the proxy's address for a server's address.
        warn: a function that receives the reason why the client may bypass the proxy, with the remedy.
    """

    def __init__(self, reroute: Reroute, warn: Callable[[str], None]) -> None:
        self.reroute = reroute
        self.warn = warn
        self.active = True  # This becomes false when the filter cannot parse the connection.
        self.held = bytearray()  # This is the start of an incomplete message from the server.

    def from_client(self, data: bytes) -> None:
        """Observe the next bytes from the client."""

    def from_server(self, data: bytes) -> bytes:
        """Take the next bytes from the server, and return the bytes that are ready for the client."""
        return data

    def release(self, size: int | None = None) -> bytes:
        """Remove and return the first `size` held bytes, by default all of them."""
        data = bytes(self.held[:size])
        del self.held[:size]
        return data
