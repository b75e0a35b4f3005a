"""Describe the messages of all protocols with one record type, `WireEvent`."""

from __future__ import annotations

import dataclasses
import re
import time
from collections.abc import Callable, Iterable
from typing import Literal, NamedTuple

from labsupport.node.text import cut

Kind = Literal["publish", "deliver", "ack", "retry", "refuse", "leave", "command", "reply", "note", "local", "other"]
MAX_TEXT_LENGTH = 240  # The text of a message is truncated to this many characters.
MAX_LABEL_LENGTH = 24


class Caption(NamedTuple):
    """How an event is shown to the learner. See the properties of `WireEvent` that have the same names."""

    label: str
    text: str
    is_routine: bool = False


@dataclasses.dataclass
class Passage:
    """What has become of a message in the wiretap. All copies of its event share this object.

    Attributes:
        ended_at: The time at which the tap forwarded or dropped the message. It is infinite while the message waits,
            and None for an event that does not pass through the tap.
        is_lost: Whether the message was dropped, so that its receiver never gets it.
    """

    ended_at: float | None = None
    is_lost: bool = False

    def end(self, *, is_lost: bool = False) -> None:
        """Note that the message is being forwarded or dropped now."""
        self.is_lost = is_lost
        self.ended_at = time.monotonic()


@dataclasses.dataclass(frozen=True)
class WireEvent:
    """One event that the wiretap proxy has recorded: a protocol message, or a note about an action of the check.

    Checks judge by `kind`, `name`, `words` and `bodies`. `text`, `label`, `is_routine`, `peer` and `is_own` are only
    for display.

    Args:
        who: The name of the process that owns the connection.
        kind: The purpose of the message, independent of its protocol. A "local" event happens inside `who`.
        sent: True if the learner's code sent the message, and False if the server did.
        name: The message's name in its protocol, such as "Basic.Publish", "HSET" or "SUB".
        words: The arguments, such as a key, a subject or a queue. A reply repeats the arguments of its command,
            followed by the error if there is one. For a note, this holds the text.
        bodies: The payloads that the message carries or acknowledges.
        reply: The NATS reply subject. A JetStream delivery and its acknowledgement have the same one.
        headers: The encoded headers of a NATS message that the learner's code has sent.
        at: The time at which the tap saw the message, on the monotonic clock.
        has_status: Whether `words` begins with an HTTP status such as "200 OK" instead of the request's arguments.
        server_name: The server's name in the evidence, for a check that has several servers of one kind.
        peer: The other party: a server such as "Redis", the check, or a party that the check plays.
        origin: The client's port, the tap's port and the message's offset in its direction of their connection.
        is_own: Whether this is the check's own query or its response, although it passed through the tap.
        caption: The event's `Caption`, or a function that returns it. The default is made from `words` and `bodies`.
        passage: When the tap forwarded or dropped the message, for display.
        subject: For a note that says what the tap does with a message, that message.
        header_names: The names of the headers of an AMQP message that the learner's code has published.
        is_mandatory: Whether the learner's code has published an AMQP message with the mandatory flag.
    """

    who: str
    kind: Kind
    sent: bool
    name: str
    words: tuple[str, ...] = ()
    bodies: tuple[bytes, ...] = ()
    reply: str = ""
    at: float = dataclasses.field(default_factory=time.monotonic)
    has_status: bool = False
    server_name: str = ""
    peer: str = dataclasses.field(default="check", compare=False)
    origin: tuple[int, int, int] = dataclasses.field(default=(0, 0, 0), compare=False, repr=False)
    is_own: bool = dataclasses.field(default=False, compare=False)
    caption: Caption | Callable[[], Caption] | None = dataclasses.field(default=None, compare=False, repr=False)
    headers: bytes = dataclasses.field(default=b"", repr=False)
    passage: Passage = dataclasses.field(default_factory=Passage, compare=False, repr=False)
    subject: WireEvent | None = dataclasses.field(default=None, compare=False, repr=False)
    header_names: tuple[str, ...] = dataclasses.field(default=(), repr=False)
    is_mandatory: bool = dataclasses.field(default=False, repr=False)

    @property
    def text(self) -> str:
        """Return the message with its deciding values on one line, such as "SET lock ann NX", or a note's text."""
        return self.words[0] if self.kind == "note" else one_line(self._caption().text, MAX_TEXT_LENGTH)

    @property
    def label(self) -> str:
        """Return a short name for the message's arrow in a diagram, such as "SET" or "basic.ack"."""
        return one_line(self._caption().label, MAX_LABEL_LENGTH)

    @property
    def is_routine(self) -> bool:
        """Return whether this is a handshake, a heartbeat, a request for metadata or an empty poll."""
        return self._caption().is_routine

    def concerns(self, texts: Iterable[str]) -> bool:
        """Return whether any of `texts` occurs in this message's name, arguments or payloads. "" always matches."""
        parts = [self.name, *self.words, *(body.decode(errors="replace") for body in self.bodies)]
        return any(text in part for text in texts for part in parts)

    def __str__(self) -> str:
        if self.kind == "note":
            return self.words[0]
        route = f"{self.who} -> {self.peer}" if self.sent else f"{self.peer} -> {self.who}"
        return f"{route}: {self.text}"

    def _caption(self) -> Caption:
        if self.caption is not None:
            return self.caption() if callable(self.caption) else self.caption
        parts = [*self.words, *(body.decode(errors="backslashreplace") for body in self.bodies)]
        if self.kind not in ("command", "reply"):
            parts.insert(0, self.name)
        return Caption(self.name or self.kind, " ".join(parts) or self.name)


def documented_name(name: str) -> str:
    """Return a message name as the protocol's documentation spells it: ``Basic.Ack`` becomes ``basic.ack``."""
    if re.fullmatch(r"[A-Z][a-z]+\.[A-Z][A-Za-z]+", name):
        return re.sub(r"(?<=[a-z])(?=[A-Z])", "-", name).lower()
    return name


def one_line(text: object, most: int = 160) -> str:
    """Collapse the whitespace in a value's text, and truncate it to `most` characters."""
    return cut(" ".join(str(text).split()), most)
