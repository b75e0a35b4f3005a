"""Replace the addresses in a NATS server's INFO messages: https://docs.nats.io/reference/protocols/client.

A member of a cluster lists all members in `connect_urls`, when a client connects and whenever the cluster changes.
After losing its connection, the client reconnects to any of them.
"""

from __future__ import annotations

import json

from labsupport.services.network.discovery import Filter
from labsupport.services.probes import host_and_port

GREETING = b'INFO {"server_id":'
FIRST_LETTERS = b"IMHP+-"  # A server sends INFO, MSG, HMSG, PING, PONG, +OK and -ERR.
MAX_LINE_BYTES = 2**20


class NatsFilter(Filter):
    """A filter that replaces the addresses of a NATS cluster's servers."""

    _greeted = 0  # This many bytes of `GREETING` have arrived.
    _line_start = GREETING  # This part of the current line has been forwarded already.
    _payload_left = 0
    _clustered = False

    def from_server(self, data: bytes) -> bytes:
        # Forward the greeting while comparing it, so that another protocol's data is never held back.
        greeting = data[: len(GREETING) - self._greeted]
        if not GREETING.startswith(greeting, self._greeted):
            self.active = False
        if not self.active:
            return data
        self._greeted += len(greeting)
        self.held += data[len(greeting) :]
        ready = [greeting]
        try:
            while self.held and (part := self._next_part()):
                ready.append(part)
        except (ValueError, TypeError):
            self.active = False
            ready.append(self.release())
            if self._clustered:
                self.warn(
                    "a NATS connection is encrypted or malformed, so the cluster can advertise its own addresses. "
                    "Call .pause() or .kill() on the servers instead."
                )
        return b"".join(ready)

    def _next_part(self) -> bytes:
        """Return the next complete line, or the available part of a payload."""
        if self._payload_left:
            part = self.release(self._payload_left)
            self._payload_left -= len(part)
            return part
        if not self._line_start and self.held[0] not in FIRST_LETTERS:
            raise ValueError("this is not a NATS message")
        end = self.held.find(b"\n") + 1
        if not end:
            if len(self.held) > MAX_LINE_BYTES:
                raise ValueError("the line is too long")
            return b""
        line = self._line_start + self.held[:end]
        if line.startswith((b"MSG", b"HMSG")):
            self._payload_left = max(0, int(line.split()[-1])) + len(b"\r\n")
        elif line.startswith(b"INFO {"):
            line = self._rewritten(line)
        self.release(end)
        part = line[len(self._line_start) :]
        self._line_start = b""
        return part

    def _rewritten(self, line: bytes) -> bytes:
        info = json.loads(line.removeprefix(b"INFO "))
        if not info.get("connect_urls"):
            return line
        self._clustered = True
        addresses = [self.reroute(host_and_port(f"//{url}")) for url in info["connect_urls"]]
        info["connect_urls"] = [f"{host}:{port}" for host, port in addresses]
        return b"INFO " + json.dumps(info, separators=(",", ":")).encode() + b"\r\n"
