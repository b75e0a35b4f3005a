"""Describe the methods of AMQP 0-9-1: https://www.rabbitmq.com/resources/specs/amqp0-9-1.pdf."""

from __future__ import annotations

import collections
import dataclasses
import re
from typing import Any

from labsupport.observe.wiretap.amqp import Message, read_messages
from labsupport.observe.wiretap.events import Caption, documented_name
from labsupport.observe.wiretap.narrators.fields import fit, listed, quoted, set_apart, settings, with_units, word
from labsupport.observe.wiretap.narrators.narrator import Narrator
from labsupport.observe.wiretap.reader import as_text

# These fields of a method are always shown.
FIELDS = {
    "basic.ack": "delivery_tag",
    "basic.consume": "queue",
    "basic.deliver": "delivery_tag routing_key",
    "basic.get": "queue",
    "basic.get-ok": "delivery_tag routing_key",
    "basic.nack": "delivery_tag requeue",
    "basic.publish": "exchange routing_key",
    "basic.qos": "prefetch_count",
    "basic.reject": "delivery_tag requeue",
    "basic.return": "reply_code reply_text exchange routing_key",
    "channel.close": "reply_code reply_text",
    "connection.blocked": "reason",
    "connection.close": "reply_code reply_text",
    "exchange.bind": "destination source routing_key",
    "exchange.declare": "exchange type durable",
    "exchange.delete": "exchange",
    "queue.bind": "queue exchange routing_key",
    "queue.declare": "queue durable",
    "queue.declare-ok": "queue message_count",
    "queue.delete": "queue",
    "queue.purge": "queue",
    "queue.unbind": "queue exchange routing_key",
}
# These fields and properties are shown if they are set. No list has `response`, which holds the password.
FLAGS = ("redelivered", "multiple", "mandatory", "no_ack", "passive", "exclusive", "auto_delete", "global_qos")
PROPERTIES = ("delivery_mode", "expiration", "priority", "message_id", "reply_to")
# A header or an argument with one of these names has no effect, although it looks like the field or the property.
RESERVED = {
    *" ".join(FIELDS.values()).split(),
    *FLAGS,
    *PROPERTIES,
    *("content_type", "content_encoding", "correlation_id", "timestamp", "user_id", "app_id", "channel"),
}
DURATIONS = ("expiration", "x-message-ttl", "x-expires", "x-consumer-timeout")
HANDSHAKE = ("connection.start", "connection.secure", "connection.tune", "connection.open", "channel.open")
REPLY_SUCCESS = 200
CELERY_HEADERS = ("task", "retries", "eta")  # Of the many headers that Celery sets, only these are shown.


@dataclasses.dataclass
class _Channel:
    """The payloads on one channel that await an acknowledgement, by delivery tag."""

    delivered: dict[int, str] = dataclasses.field(default_factory=dict)
    published: dict[int, str] = dataclasses.field(default_factory=dict)
    next_confirm: int = 0  # This is 0 until the client has enabled publisher confirms.


class AmqpNarrator(Narrator):
    """Shows an acknowledgement or a publisher confirm together with the payloads that it refers to."""

    peer = "RabbitMQ"

    def __init__(self, shared: dict[Any, Any]) -> None:
        super().__init__(shared)
        self._channels: dict[int, _Channel] = collections.defaultdict(_Channel)

    def describe(self, message: bytes, sent: bool) -> Caption:
        _, messages = read_messages(message)
        if not messages:
            name = "protocol header" if message.startswith(b"AMQP") else "heartbeat"
            return Caption(name, name, is_routine=True)
        captions = [self._caption(each, sent) for each in messages]  # Each one updates the state of its channel.
        return captions[0]

    def _caption(self, message: Message, sent: bool) -> Caption:
        method = message.method
        name = documented_name(method.NAME)
        values = {field: getattr(method, field) for field in FIELDS.get(name, "").split()}
        values |= {flag: True for flag in FLAGS if getattr(method, flag, False)}
        arguments = set_apart(getattr(method, "arguments", None) or {}, "arguments", RESERVED)
        values |= with_units(arguments, DURATIONS, "ms")
        if not sent:
            values.pop("requeue", None)  # The field has no meaning in a publisher confirm.
        if message.header:
            values |= _properties(message.header.properties, sent)
        if message.channel > 1:
            values["channel"] = message.channel
        payloads = self._track(message.channel, name, method, sent, as_text(message.body))
        self.expects_close |= name == "connection.close"
        is_reply = name.endswith("-ok") and name != "basic.get-ok"
        is_routine = is_reply or name in (*HANDSHAKE, "basic.get", "basic.get-empty")
        is_routine |= name == "channel.close" and method.reply_code == REPLY_SUCCESS
        parts = _brief(name, values, message, sent) if self.is_brief else [*settings(values), payloads]
        return Caption(name, fit(name, *parts), is_routine)

    def _track(self, number: int, name: str, method: Any, sent: bool, body: str) -> str:
        """Update the state of a channel, and return the payloads that the method carries or settles."""
        channel = self._channels[number]
        if name == "channel.open":
            del self._channels[number]
        elif name == "confirm.select":
            channel.next_confirm = channel.next_confirm or 1
        elif name == "basic.publish" and channel.next_confirm:
            channel.published[channel.next_confirm] = body
            channel.next_confirm += 1
        elif name in ("basic.deliver", "basic.get-ok"):
            channel.delivered[method.delivery_tag] = body
        elif name in ("basic.ack", "basic.nack", "basic.reject"):
            unsettled = channel.delivered if sent else channel.published
            last = method.delivery_tag
            tags = [last]
            if getattr(method, "multiple", False):
                tags = [tag for tag in unsettled if tag <= last or not last]
            settled = listed([unsettled.pop(tag) for tag in tags if tag in unsettled])
            return settled if sent else f"(publisher confirm) {settled}"
        return body


def _brief(name: str, values: dict[str, Any], message: Message, sent: bool) -> list[str]:
    """Return a message's destination, its payload and its other values. An acknowledgement has no payload."""
    if name in ("basic.ack", "basic.nack") and not sent:
        is_first = values == {"delivery_tag": 1}  # Later confirms need their tags, or they would count as repetitions.
        return ["(publisher confirm)", *settings({} if is_first else values)]
    if not message.header:
        return settings(values)
    exchange = settings({"exchange": values["exchange"]} if values.get("exchange") else {})
    key = values["routing_key"] and word(values["routing_key"])
    others = {field: values[field] for field in values if field not in ("exchange", "routing_key", "delivery_mode")}
    return [*exchange, key, quoted(message.body), *settings(others)]


def _properties(properties: Any, sent: bool) -> dict[str, Any]:
    """Return the properties and headers of a message that affect its routing, its durability or its retries."""
    headers = dict(properties.headers or {})
    if {"lang", "task", "id"} <= headers.keys():
        return {name: headers[name] for name in CELERY_HEADERS if headers.get(name)}
    values = {name: getattr(properties, name) for name in PROPERTIES if getattr(properties, name)}
    if not sent:
        values.pop("delivery_mode", None)
    # These headers repeat parts of x-death.
    headers = {name: value for name, value in headers.items() if not re.match("x-(first|last)-death", str(name))}
    deaths = headers.get("x-death")
    if isinstance(deaths, list) and all(isinstance(death, dict) for death in deaths):
        headers["x-death"] = [{name: death.get(name) for name in ("queue", "reason", "count")} for death in deaths]
    return with_units(values, DURATIONS, "ms") | set_apart(headers, "headers", RESERVED)
