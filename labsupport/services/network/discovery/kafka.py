"""Follow a Kafka connection, and rewrite the responses that contain broker addresses.

A client uses its bootstrap address only to ask for the brokers' advertised addresses. Each message starts with its
size. A response does not state its type or version, so the filter finds them in the request with its correlation ID.
"""

from __future__ import annotations

import struct
from collections.abc import Callable

from labsupport.services.fields import KafkaCursor
from labsupport.services.network.discovery import Filter, Reroute
from labsupport.services.network.discovery.kafka_responses import LAYOUTS, PRODUCE, Layout, rewrite

API_VERSIONS = 18
# A request starts with its size, API key, version, correlation ID and the length of its client ID.
REQUEST_HEADER = struct.Struct(">IHHih")
SIZE_BYTES = 4
MAX_MESSAGE_BYTES = 100 * 2**20  # This is the default of the broker's `socket.request.max.bytes`.
REMEDY = "Call .pause() or .kill() on the brokers instead."


def _check_api_versions(fields: KafkaCursor, version: int) -> None:
    """Raise `ValueError` unless the rest of a request fits ApiVersions. Another protocol can have the same header."""
    fields.string()  # ClientId
    if version >= 3:
        fields.is_flexible = True
        fields.skip_tags()
        is_valid = bool(fields.string() and fields.string())  # ClientSoftwareName, ClientSoftwareVersion
    else:
        is_valid = not fields.remaining
    if not is_valid:
        raise ValueError("the connection uses another protocol")


class KafkaFilter(Filter):
    """A filter that replaces the addresses of Kafka's brokers.

    Args:
        expected: whether the server is known to be Kafka. Otherwise, the first request must be ApiVersions. Accepting
            any request would be unsafe: PostgreSQL's first message looks like Metadata, and ZooKeeper's like Produce.
    """

    def __init__(self, reroute: Reroute, warn: Callable[[str], None], *, expected: bool) -> None:
        super().__init__(reroute, warn)
        self._recognized = expected
        self._requests = bytearray()
        self._pending: dict[bytes, tuple[Layout, int]] = {}

    def from_client(self, data: bytes) -> None:
        if not self.active:
            return
        self._requests += data
        try:
            while request := self._next_request():
                self._note(request)
        except ValueError:
            self._give_up()

    def from_server(self, data: bytes) -> bytes:
        if not self._recognized:
            self._give_up()  # A broker never sends first.
        if not self.active:
            return self.release() + data
        self.held += data
        ready = []
        while len(self.held) >= (end := SIZE_BYTES + int.from_bytes(self.held[:SIZE_BYTES], "big")):
            response = self._rewritten(self.release(end)[SIZE_BYTES:])
            ready += [len(response).to_bytes(SIZE_BYTES, "big"), response]
        if end > MAX_MESSAGE_BYTES:
            self._give_up()
            ready.append(self.release())
        return b"".join(ready)

    def _give_up(self) -> None:
        self.active = False
        self._requests.clear()
        if self._recognized:
            self.warn(f"a Kafka message is encrypted, malformed or too large, so addresses stay unchanged. {REMEDY}")

    def _next_request(self) -> bytes:
        """Remove and return the first request if it is complete. Raise `ValueError` if it is not a Kafka request."""
        if len(self._requests) < REQUEST_HEADER.size:
            return b""
        size, api_key, version, _, client_id_length = REQUEST_HEADER.unpack_from(self._requests)
        end = SIZE_BYTES + size
        if version > 255 or not REQUEST_HEADER.size + max(client_id_length, 0) <= end <= MAX_MESSAGE_BYTES:
            raise ValueError("the header is invalid")
        if not self._recognized and api_key != API_VERSIONS:
            raise ValueError("the connection uses another protocol")
        if len(self._requests) < end:
            return b""
        request = bytes(self._requests[SIZE_BYTES:end])
        del self._requests[:end]
        return request

    def _note(self, request: bytes) -> None:
        """Record the type and version of a request whose response can contain addresses."""
        fields = KafkaCursor(request)
        api_key = fields.number("h")
        version = fields.number("h")
        correlation_id = fields.take(4)
        if not self._recognized:
            _check_api_versions(fields, version)
            self._recognized = True
        layout = LAYOUTS.get(api_key)
        if layout is None or version < layout.first:
            return
        if api_key == PRODUCE and version <= layout.newest:
            fields.string()  # The client ID has the old encoding in every version.
            fields.is_flexible = True
            fields.skip_tags()
            _transactional_id = fields.string()
            if fields.number("h") == 0:  # With acks=0 there is no response, so the entry would never be removed.
                return
        self._pending[correlation_id] = layout, version

    def _rewritten(self, response: bytes) -> bytes:
        request = self._pending.pop(response[:4], None)
        if request is None:
            return response
        layout, version = request
        try:
            return rewrite(response, layout, version, self.reroute)
        except ValueError as error:
            self.warn(f"the addresses in Kafka's {layout.name} v{version} response are unreadable ({error}). {REMEDY}")
            return response
