"""Decode the NATS client protocol, including JetStream acknowledgements and key-value operations.

An acknowledgement is a message to the delivery's reply subject, `$JS.ACK.…`, and the key of a bucket is the subject
`$KV.BUCKET.KEY`. See ADR-15 and ADR-8 in https://github.com/nats-io/nats-architecture-and-design.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import NamedTuple

from labsupport.observe.wiretap.decoder import Decoder
from labsupport.observe.wiretap.events import Kind, WireEvent
from labsupport.observe.wiretap.reader import (
    MalformedMessage,
    parse_length,
    payload_end,
)

VERBS_WITH_PAYLOAD = ("PUB", "HPUB", "MSG", "HMSG")


class Message(NamedTuple):
    """A control line with its payload. `words` follow the verb, and begin with the subject if there is a payload."""

    size: int
    verb: str
    words: list[str]
    reply: str = ""
    headers: bytes = b""
    body: bytes = b""


def read_message(data: bytes, sent: bool) -> Message | None:
    """Read the first message in `data`, or return None if it is incomplete."""
    end = data.find(b"\r\n") + 2
    if end < 2:
        return None
    fields = [field.decode(errors="replace") for field in data[:end].split()]
    if not fields:
        raise MalformedMessage("an empty NATS control line")
    verb = fields[0].upper()
    words = fields[1:]
    if verb not in VERBS_WITH_PAYLOAD:
        return Message(end, verb, words)
    has_headers = verb.startswith("H")
    if len(words) < (3 if has_headers else 2):
        raise MalformedMessage(f"a NATS {verb} without a subject or a size")
    size = parse_length(words.pop())
    headers = parse_length(words.pop()) if has_headers else 0
    if headers > size:
        raise MalformedMessage(f"a NATS {verb} whose headers are longer than the whole message")
    whole = payload_end(data, end, size)
    if not whole:
        return None
    body = data[end + headers : whole - 2]
    # A delivery has a subscription ID between the subject and the optional reply subject.
    has_reply = len(words) == (2 if sent else 3)
    reply = words[-1] if has_reply else ""
    return Message(whole, verb, words, reply, data[end : end + headers], body)


class NatsDecoder(Decoder):
    """Decodes NATS messages. Each is a control line, which is followed by a payload for PUB and MSG."""

    ack_kinds: Mapping[bytes, Kind] = {b"": "ack", b"+ACK": "ack", b"-NAK": "retry", b"+TERM": "refuse"}

    def _decode(self, data: bytes, sent: bool) -> tuple[int, list[WireEvent]]:
        message = read_message(data, sent)
        if message is None:
            return 0, []
        size, verb, words, reply, headers, body = message
        if verb not in VERBS_WITH_PAYLOAD:
            kind: Kind = "leave" if verb == "UNSUB" else "other"
            return size, [WireEvent(self.who, kind, sent, verb, tuple(words))]
        if sent:
            return size, [self._publish(verb, words[0], reply, body, headers)]
        return size, [self._deliver(verb, words[0], reply, body)]

    def _publish(self, verb: str, subject: str, reply: str, body: bytes, headers: bytes) -> WireEvent:
        if subject in self.unacknowledged:
            ack_kind = self.ack_kinds.get(body.split(b" ")[0], "other")
            name = "in_progress" if body == b"+WPI" else body.decode(errors="replace")
            return WireEvent(self.who, ack_kind, True, name, (), (self.unacknowledged[subject],), subject)
        kind: Kind = "command" if subject.startswith("$KV.") else "publish"
        if kind == "command" and reply:
            self.pending[reply] = (subject,)
        return WireEvent(self.who, kind, True, verb, (subject,), (body,), reply, headers=headers)

    def _deliver(self, verb: str, subject: str, reply: str, body: bytes) -> WireEvent:
        if subject in self.pending:
            return WireEvent(self.who, "reply", False, verb, self.pending.pop(subject), (body,))
        if reply.startswith("$JS.ACK."):
            self.unacknowledged[reply] = body
        return WireEvent(self.who, "deliver", False, verb, (subject,), (body,), reply)
