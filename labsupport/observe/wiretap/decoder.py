"""Define the base class of protocol decoders."""

from __future__ import annotations

import collections
import struct
from typing import Any

from labsupport.observe.wiretap.events import WireEvent
from labsupport.observe.wiretap.reader import MalformedMessage


class Decoder:
    """The base class of protocol decoders. A decoder splits a connection's bytes into messages, as `WireEvent`s.

    Attributes:
        server, tap: The addresses of the server and of the tap in front of it, as "HOST:PORT".
        server_name: The name that the check has given to the server, if any.
        pending: The requests that have no response yet, by request ID.
        pending_in_order: The requests that have no response yet, for protocols that respond in order.
        unacknowledged: The payloads of unacknowledged deliveries, by the ID that their acknowledgement will carry.
    """

    server = ""
    tap = ""
    server_name = ""

    def __init__(self, who: str) -> None:
        self.who = who
        self.pending: dict[Any, Any] = {}
        self.pending_in_order: collections.deque[Any] = collections.deque()
        self.unacknowledged: dict[Any, bytes] = {}

    def split(self, data: bytes, sent: bool) -> tuple[int, list[WireEvent]]:
        """Decode the first message in `data`, and return its size and its events. The size is 0 if it is incomplete.

        Args:
            data: All bytes that are waiting in one direction.
            sent: Whether they come from the learner's code.

        Raises:
            MalformedMessage: The first message is invalid.
            UnreadableMessage: It is valid, but its fields cannot be read.
        """
        try:
            return self._decode(data, sent)
        except struct.error as error:
            raise MalformedMessage("a message that is too short for its fields") from error

    def _decode(self, data: bytes, sent: bool) -> tuple[int, list[WireEvent]]:
        """Implement `split` for one protocol. A field that lies outside its message may raise `struct.error`."""
        raise NotImplementedError

    def rewrite(self, message: bytes) -> bytes:
        """Return the bytes to forward in place of `message`. A subclass may change the content, but not the length."""
        return message
