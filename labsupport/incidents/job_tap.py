"""Relay the workers' connections to RabbitMQ, and record what they do with each job.

No query shows whether a worker acknowledges a job before or after it publishes the retry. A check's `Wiretap` would,
but it stores every message and has a size limit, whereas an incident's workers can loop for hours.
"""

from __future__ import annotations

import collections
import contextlib
import json
from typing import NamedTuple
from urllib.parse import urlsplit

from labsupport.observe.wiretap.amqp import AmqpDecoder, Message, read_messages
from labsupport.observe.wiretap.reader import MalformedMessage
from labsupport.services.network.relay import HOST, KEPT_BYTES, Relay, Stream

MAX_STEPS = 5000
PERSISTENT = 2
CHANNEL_MODES = {"Channel.Open": "", "Confirm.Select": "confirm", "Tx.Select": "tx"}


class JobStep(NamedTuple):
    """One message about a valid job.

    Attributes:
        kind: The message's kind, as the wiretap names it.
        mode: "confirm" or "tx", if the channel uses publisher confirms or transactions.
    """

    job: str
    kind: str
    routing_key: str = ""
    is_persistent: bool = False
    mode: str = ""


class JobTap(Relay):
    """A relay to one broker. Clients connect to `url`."""

    def __init__(self, broker_url: str) -> None:
        super().__init__()
        self._steps: collections.deque[JobStep] = collections.deque(maxlen=MAX_STEPS)
        address = urlsplit(broker_url)
        assert address.hostname and address.port
        port = self.listen(address.hostname, address.port, self._streams)
        self.url = address._replace(netloc=f"{address.netloc.rpartition('@')[0]}@{HOST}:{port}").geturl()

    def steps(self) -> list[JobStep]:
        """Return the latest steps, oldest first."""
        return self.call(list, self._steps)

    def clear(self) -> None:
        """Forget the steps so far."""
        self.call(self._steps.clear)

    def _streams(self) -> tuple[Stream, Stream]:
        decoder = AmqpDecoder("worker")
        return _JobStream(self._steps, decoder, sent=True), _JobStream(self._steps, decoder, sent=False)


class _JobStream(Stream):
    def __init__(self, steps: collections.deque[JobStep], decoder: AmqpDecoder, *, sent: bool) -> None:
        self._steps = steps
        self._decoder = decoder
        self._sent = sent
        self._modes: dict[int, str] = {}

    async def carry(self) -> None:
        waiting = b""
        while data := await self.source.read(KEPT_BYTES):
            waiting += data
            while waiting:
                try:
                    size, messages = read_messages(waiting)
                except MalformedMessage:  # The broker would close the connection too.
                    return
                if not size:
                    break
                waiting = waiting[size:]
                for message in messages:
                    self._record(message)
            await self.send(data)

    def _record(self, message: Message) -> None:
        event = self._decoder._event(message, self._sent)
        if event.name in CHANNEL_MODES:
            self._modes[message.channel] = CHANNEL_MODES[event.name]
        routing_key = getattr(message.method, "routing_key", "")
        is_persistent = bool(message.header) and message.header.properties.delivery_mode == PERSISTENT
        for body in event.bodies:
            with contextlib.suppress(ValueError, KeyError, TypeError):  # The message is not a valid job.
                job = str(json.loads(body)["id"])
                mode = self._modes.get(message.channel, "")
                self._steps.append(JobStep(job, event.kind, routing_key, is_persistent, mode))
