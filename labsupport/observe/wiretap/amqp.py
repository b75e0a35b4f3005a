"""Decode AMQP 0-9-1, the protocol of RabbitMQ, with pika's frame parser.

See section 4.2 of https://www.rabbitmq.com/resources/specs/amqp0-9-1.pdf.
"""

from __future__ import annotations

import collections
import dataclasses
from typing import Any

import pika
import pika.frame

from labsupport.observe.wiretap.decoder import Decoder
from labsupport.observe.wiretap.events import Kind, WireEvent
from labsupport.observe.wiretap.reader import (
    MalformedMessage,
)

METHODS_WITH_CONTENT = ("Basic.Publish", "Basic.Deliver", "Basic.GetOk", "Basic.Return")


@dataclasses.dataclass
class Message:
    """A method, with its content's header frame and body if it has any."""

    channel: int
    method: Any
    header: Any = None
    body: bytes = b""

    @property
    def is_complete(self) -> bool:
        if self.header is None:
            return self.method.NAME not in METHODS_WITH_CONTENT
        return len(self.body) >= self.header.body_size


def read_messages(data: bytes) -> tuple[int, list[Message]]:
    """Read frames until no message is incomplete, and return their size and messages. The size is 0 if data is missing.

    A heartbeat has no message. There are several if the frames of different channels are interleaved.
    """
    size = 0
    messages = []
    incomplete: dict[int, Message] = {}
    while incomplete or not size:
        try:
            used, frame = pika.frame.decode_frame(data[size:])
        except Exception as error:  # pika does not validate its input, so a bad frame can raise almost anything.
            raise MalformedMessage("an invalid AMQP frame") from error
        if not used:
            return 0, []
        size += used
        message = incomplete.pop(getattr(frame, "channel_number", 0), None)
        if message is None:
            if not isinstance(frame, pika.frame.Method):
                continue
            message = Message(frame.channel_number, frame.method)
            messages.append(message)
        elif message.header is None and isinstance(frame, pika.frame.Header):
            message.header = frame
        elif message.header is not None and isinstance(frame, pika.frame.Body):
            message.body += frame.fragment
        else:
            raise MalformedMessage("an AMQP method without its content frames")
        if not message.is_complete:
            incomplete[message.channel] = message
    return size, messages


class AmqpDecoder(Decoder):
    """A decoder for AMQP. It treats a method frame and the content frames that follow it as one message."""

    kinds: collections.abc.Mapping[str, Kind] = {
        "Publish": "publish",
        "Deliver": "deliver",
        "GetOk": "deliver",
        "Ack": "ack",
        "Cancel": "leave",
        "Close": "leave",
    }

    def _decode(self, data: bytes, sent: bool) -> tuple[int, list[WireEvent]]:
        size, messages = read_messages(data)
        return size, [self._event(message, sent) for message in messages]

    def _event(self, message: Message, sent: bool) -> WireEvent:
        method = message.method
        bodies: tuple[bytes, ...] = (message.body,) if message.header else ()
        name = method.__class__.__name__
        kind = self.kinds.get(name, "other")
        if kind == "deliver":
            (self.unacknowledged[message.channel, method.delivery_tag],) = bodies
        if sent and name in ("Ack", "Nack", "Reject"):
            bodies = self._take_settled(message.channel, method)
            if name != "Ack":
                kind = "retry" if method.requeue else "refuse"
        # pika returns a string as bytes if it is not valid UTF-8.
        words = tuple(
            word.decode(errors="replace") if isinstance(word, bytes) else word for word in _arguments_of(method)
        )
        table = message.header.properties.headers if kind == "publish" else None
        header_names = tuple(map(str, table or ()))
        is_mandatory = kind == "publish" and method.mandatory
        return WireEvent(
            self.who, kind, sent, method.NAME, words, bodies, header_names=header_names, is_mandatory=is_mandatory
        )

    def _take_settled(self, channel: int, method: Any) -> tuple[bytes, ...]:
        """Return the payloads of the deliveries that an Ack, Nack or Reject refers to, and stop tracking them."""
        tag = method.delivery_tag
        tags = {number for delivery_channel, number in self.unacknowledged if delivery_channel == channel}
        if getattr(method, "multiple", False):
            tags = {number for number in tags if number <= tag or tag == 0}  # Tag 0 stands for all deliveries.
        else:
            tags &= {tag}
        return tuple(self.unacknowledged.pop((channel, number)) for number in sorted(tags))


def _arguments_of(method: Any) -> tuple[str, ...]:
    """Return selected arguments of an AMQP method, such as the queue name, for use in checks and verdicts."""
    if isinstance(method, pika.spec.Basic.Publish):
        return ("to", method.exchange or "the queue", method.routing_key)
    if isinstance(method, pika.spec.Queue.Declare):
        settings = (f"{name}={value}" for name, value in (method.arguments or {}).items())
        return () if method.passive else (method.queue, *settings)
    if isinstance(method, pika.spec.Exchange.Declare):
        return (method.exchange, method.type)
    if isinstance(method, pika.spec.Basic.Consume):
        return (method.queue,)
    if isinstance(method, pika.spec.Channel.Close):
        return (method.reply_text,)
    return ("again",) if getattr(method, "redelivered", False) else ()
