"""Create, fill and inspect the JetStream streams and key-value buckets of a check."""

from __future__ import annotations

import base64
import json
from typing import Any

from labsupport.checks.consumer.base import ALMOST_AN_HOUR_S
from labsupport.checks.stage import SERVERS_S
from labsupport.observe.wiretap import WireEvent, Wiretap, format_payloads
from labsupport.services.probes import nats as wire_nats


class Streams:
    """The JetStream client with which a check publishes jobs to a stream and manages key-value buckets.

    It implements the `Source` protocol.
    """

    def __init__(self, wire: Wiretap, client: wire_nats.NatsConnection, stream: str, subjects: str) -> None:
        self.wire = wire
        self.client = client
        self.stream = stream
        self._make(stream, subjects)

    def make_bucket(self, name: str) -> None:
        """Create a key-value bucket, which is a stream that keeps the last message of each subject."""
        self._make(f"KV_{name}", f"$KV.{name}.>", max_msgs_per_subject=1, allow_rollup_hdrs=True, discard="new")

    def set_full(self, bucket: str, is_full: bool) -> None:
        """Make a bucket reject all writes, or accept them again."""
        config = self._ask(f"STREAM.INFO.KV_{bucket}")["config"]
        # A max_msg_size of -1 means that there is no limit.
        self._ask(f"STREAM.UPDATE.KV_{bucket}", {**config, "max_msg_size": 1 if is_full else -1})

    def value(self, bucket: str, key: str) -> bytes:
        found = self._ask(f"STREAM.MSG.GET.KV_{bucket}", {"last_by_subj": f"$KV.{bucket}.{key}"})
        return base64.b64decode(found["message"].get("data", ""))

    def writes(self) -> int:
        """Return the total number of writes to all buckets, and to any stream of the learner's code."""
        streams = self._ask("STREAM.LIST")["streams"]
        return sum(one["state"]["last_seq"] for one in streams if one["config"]["name"] != self.stream)

    def expire_buckets(self) -> bool:
        """Empty the buckets whose keys live for less than an hour. Return whether they held any keys."""
        streams = self._ask("STREAM.LIST")["streams"]
        configs = [one["config"] for one in streams if one["state"]["messages"]]
        expiring = [config["name"] for config in configs if 0 < config["max_age"] / 1e9 < ALMOST_AN_HOUR_S]
        for name in expiring:
            self._ask(f"STREAM.PURGE.{name}")
        return bool(expiring)

    @property
    def consumer(self) -> dict[str, Any]:
        """Return the server's information about the stream's most recently created consumer."""
        known = self._ask(f"CONSUMER.LIST.{self.stream}")["consumers"]
        return max(known, key=lambda one: one["created"], default={"num_pending": 0, "num_ack_pending": 0})

    def publish(self, queue: str, *bodies: bytes) -> None:
        self.wire.show(f"check: publishes {format_payloads(bodies)} on {queue}")
        for body in bodies:
            self.client.request(queue, body)  # The response confirms that the stream has stored the message.

    def waiting(self, queue: str) -> int:
        """Return the number of unacknowledged messages, including those that have already been delivered."""
        consumer = self.consumer
        return consumer["num_pending"] + consumer["num_ack_pending"]

    def is_attached(self) -> bool:
        """Return whether the server could still deliver a message to a client."""
        consumer = self.consumer
        return bool(consumer.get("push_bound") or consumer.get("num_waiting"))

    def take_back(self, queue: str) -> bool:
        """Redeliver all unacknowledged messages now, newest first. Return False while a client is still attached."""
        if self.is_attached():
            return False
        prefix = f"$JS.ACK.{self.stream}."
        given = [event for event in self.wire.events if event.kind == "deliver" and event.reply.startswith(prefix)]
        self.wire.show("check: makes the server redeliver all unacknowledged messages, as after their ack wait")
        # A reply subject ends with the stream sequence and three more numbers.
        floor = self.consumer.get("ack_floor", {}).get("stream_seq", 0)
        for delivery in reversed(given):
            if int(delivery.reply.split(".")[-4]) > floor:
                self._nak(delivery, after_s=0)
        return True

    def give_back(self, delivery: WireEvent, after_s: int = 0) -> None:
        """Schedule a redelivery in `after_s` seconds. This has no effect if the message has been acknowledged."""
        payload = format_payloads(delivery.bodies)
        if after_s:
            self.wire.show(f"check: postpones the redelivery of {payload}")
        else:
            self.wire.show(f"check: makes the server redeliver {payload}, unless it has been acknowledged")
        self._nak(delivery, after_s)

    def _nak(self, delivery: WireEvent, after_s: int) -> None:
        options = json.dumps({"delay": after_s * 10**9}) if after_s else ""
        # Wait for the response, which also proves that the server has processed all earlier acknowledgements.
        self.client.request(delivery.reply, f"-NAK {options}".strip().encode())

    def _make(self, name: str, subjects: str, **settings: Any) -> None:
        self._ask(f"STREAM.CREATE.{name}", {"name": name, "subjects": [subjects], "storage": "memory", **settings})

    def _ask(self, call: str, body: dict[str, Any] | None = None) -> dict[str, Any]:
        return self.client.jetstream(call, body, timeout_s=SERVERS_S)
