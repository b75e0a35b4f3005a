"""Decode the subset of HTTP/1.1 that DynamoDB's clients and etcd's JSON gateway use."""

from __future__ import annotations

import base64
import collections
import contextlib
import json
from collections.abc import Iterator
from typing import Any, NamedTuple

from labsupport.node.text import cut
from labsupport.observe.wiretap.decoder import Decoder
from labsupport.observe.wiretap.events import Kind, WireEvent
from labsupport.observe.wiretap.reader import (
    MalformedMessage,
    parse_length,
    payload_end,
)


class Part(NamedTuple):
    """A whole message, or the head or a chunk of a chunked one. `content` is None if it carries none of the body."""

    size: int
    name: str
    status: str
    content: bytes | None = None


class HttpReader:
    """Reads the messages of one connection, and gives each response the name of its request."""

    def __init__(self) -> None:
        self.pending: collections.deque[str] = collections.deque()
        # This holds the request name and the HTTP status of each chunked body that is being received. The key is the
        # direction: True for data from the client, and False for data from the server.
        self.chunked: dict[bool, tuple[str, str]] = {}

    def read(self, data: bytes, sent: bool) -> Part | None:
        """Read the first part in `data`, or return None if it is incomplete."""
        if sent in self.chunked:
            return self._chunk(data, sent)
        end = data.find(b"\r\n\r\n") + 4
        if end < 4:
            return None
        first, *lines = data[:end].decode("latin-1").split("\r\n")
        _, _, rest = first.partition(" ")
        if not rest:
            raise MalformedMessage(f"the invalid HTTP start line {cut(first, 40)!r}")
        headers = {name.lower(): value.strip() for name, _, value in (line.partition(":") for line in lines)}
        size = end + parse_length(headers.get("content-length", "0"))
        if len(data) < size:
            return None
        status = "" if sent else rest
        if sent:
            target = headers.get("x-amz-target", "").rpartition(".")[2]
            name = target or rest.split(" ")[0].removeprefix("/v3/")
            self.pending.append(name)
        elif status.startswith("1"):
            return Part(size, "", status)  # The final response follows an interim one such as "100 Continue".
        else:
            # There may be no pending request, because a server can send "408 Request Timeout" on its own.
            name = self.pending.popleft() if self.pending else ""
        if headers.get("transfer-encoding") == "chunked":
            self.chunked[sent] = (name, status)
            return Part(end, name, status)
        return Part(size, name, status, data[end:size])

    def _chunk(self, data: bytes, sent: bool) -> Part | None:
        line_end = data.find(b"\r\n")
        if line_end < 0:
            return None
        length = parse_length(data[:line_end].partition(b";")[0].strip().decode("latin-1"), base=16)
        if not length:
            # The last chunk is followed by optional trailer fields and an empty line.
            trailers_end = data.find(b"\r\n\r\n", line_end)
            if trailers_end < 0:
                return None
            return Part(trailers_end + 4, *self.chunked.pop(sent))
        end = payload_end(data, line_end + 2, length)
        if not end:
            return None
        return Part(end, *self.chunked[sent], data[line_end + 2 : end - 2])


class HttpDecoder(Decoder):
    """A decoder for HTTP. It names each request after its X-Amz-Target header (DynamoDB) or its path (etcd)."""

    def __init__(self, who: str) -> None:
        super().__init__(who)
        self._reader = HttpReader()

    def _decode(self, data: bytes, sent: bool) -> tuple[int, list[WireEvent]]:
        part = self._reader.read(data, sent)
        if part is None:
            return 0, []
        return part.size, [] if part.content is None else [self._event(part.name, sent, part.status, part.content)]

    def _event(self, name: str, sent: bool, status: str, content: bytes) -> WireEvent:
        """Return the event for an HTTP message with the body `content`.

        A body that is not the expected JSON is shown unchanged, because the HTTP message around it is still valid.
        """
        kind: Kind = "command" if sent else "reply"
        words = [status] if status else []
        with contextlib.suppress(ValueError, TypeError, KeyError, RecursionError):
            if "/" in name:  # Only etcd's request names contain "/". Its keys and values must be decoded from base64.
                return WireEvent(self.who, kind, sent, name, (name, *_etcd_fields(json.loads(content))))
            # Put DynamoDB's reasons for canceling a transaction first. They come late in the body, which a verdict
            # truncates.
            if b'"CancellationReasons"' in content:
                words += [str(reason["Code"]) for reason in json.loads(content)["CancellationReasons"]]
        return WireEvent(self.who, kind, sent, name, tuple(words), (content,), has_status=bool(status))


def _etcd_fields(value: Any, name: str = "") -> Iterator[str]:
    """Yield the fields of an etcd message as strings such as "key=leader", decoding keys and values from base64."""
    if isinstance(value, dict):
        for inner, content in value.items():
            if inner != "header":
                yield from _etcd_fields(content, inner)
    elif isinstance(value, list):
        for content in value:
            yield from _etcd_fields(content, name)
    elif name in ("key", "value"):
        yield f"{name}={base64.b64decode(value).decode(errors='replace')}"
    else:
        yield f"{name}={value}"
