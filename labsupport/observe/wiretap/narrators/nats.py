"""Describe the NATS client protocol, and the JetStream and key-value operations that are built on it.

See ADR-1, ADR-8 and ADR-15 in https://github.com/nats-io/nats-architecture-and-design.
"""

from __future__ import annotations

import base64
import json
from typing import Any

from labsupport.observe.wiretap.events import Caption
from labsupport.observe.wiretap.narrators.fields import fit, quoted, settings, with_units
from labsupport.observe.wiretap.narrators.narrator import Narrator
from labsupport.observe.wiretap.nats import VERBS_WITH_PAYLOAD, read_message
from labsupport.observe.wiretap.reader import as_text

INBOX = "_INBOX."
API = "$JS.API."
ACK = "$JS.ACK."
PULL = "CONSUMER.MSG.NEXT."
METADATA_CALLS = ("INFO", "STREAM.INFO", "STREAM.NAMES", "CONSUMER.INFO")
READ_CALLS = ("STREAM.MSG.GET.", "DIRECT.GET.")
IDLE_STATUSES = ("100", "404", "408")  # These stand for a heartbeat, no messages, and an expired pull request.
STATUS_NAMES = {"503": "503 No Responders"}  # The server sends this status without a description.
# JetStream counts these in nanoseconds, whereas its Python client takes seconds.
DURATIONS = (
    *("ack_wait", "backoff", "delay", "duplicate_window", "expires"),
    *("idle_heartbeat", "inactive_threshold", "max_age", "max_expires"),
)
RESERVED = ("reply", "stream_seq", "num_delivered")  # A header with such a name would pass for the message's field.


def in_seconds(values: dict[str, Any]) -> dict[str, Any]:
    """Return JetStream's settings with each duration in seconds, followed by that unit."""
    return with_units(values, DURATIONS, "s", per_unit=10**9)


class NatsNarrator(Narrator):
    """Replaces the random names of inboxes by the request that a reply belongs to."""

    peer = "NATS"

    def __init__(self, shared: dict[Any, Any]) -> None:
        super().__init__(shared)
        self._subscriptions: dict[str, str] = {}  # This maps subscription IDs to subjects.
        self._requests: dict[str, str] = {}  # This maps reply subjects to the subjects of their requests.
        self._deliveries: dict[str, str] = {}  # This maps acknowledgement subjects to payloads.

    def describe(self, message: bytes, sent: bool) -> Caption:
        parsed = read_message(message, sent)
        assert parsed
        verb, reply, *words = map(as_text, [parsed.verb, parsed.reply, *parsed.words])
        if verb not in VERBS_WITH_PAYLOAD:
            return self._control(verb, words)
        first, *headers = map(as_text, parsed.headers.split(b"\r\n"))
        headers = [_header(header) for header in headers if header]
        if sent:
            return self._publish(verb, words[0], reply, headers, parsed.body)
        return self._deliver(verb, words[0], reply, first.partition(" ")[2], headers, parsed.body)

    def _control(self, verb: str, words: list[str]) -> Caption:
        if verb == "SUB":
            subject, *group, number = words
            self._subscriptions[number] = subject
            parts = [self._subject(subject), *(f"queue={name}" for name in group)]
            return Caption(verb, fit(verb, *parts), subject.startswith(INBOX))
        if verb == "UNSUB":
            number, *limit = words
            subject = self._subscriptions.get(number, number)
            parts = [self._subject(subject), *(f"max_msgs={count}" for count in limit)]
            return Caption(verb, fit(verb, *parts), subject.startswith(INBOX))
        if verb in ("CONNECT", "INFO", "PING", "PONG", "+OK"):
            return Caption(verb, verb, is_routine=True)  # The options of CONNECT can contain a password.
        return Caption(verb, fit(verb, *words))

    def _payload(self, body: bytes) -> str:
        return quoted(body) if self.is_brief else as_text(body)

    def _subject(self, subject: str) -> str:
        """Return a subject, or a number such as "_INBOX.2" in place of an inbox's random name."""
        if not subject.startswith(INBOX):
            return subject
        inboxes = self.shared.setdefault(INBOX, {})
        return f"{INBOX}{inboxes.setdefault(subject, len(inboxes) + 1)}"

    def _publish(self, verb: str, subject: str, reply: str, headers: list[str], body: bytes) -> Caption:
        if reply:
            self._requests[reply] = subject
        if subject.startswith(ACK):
            text = as_text(body) or "+ACK"  # An empty payload is an acknowledgement too.
            name = text.split()[0]
            if options := _json(body.partition(b" ")[2]):
                text = fit(name, *settings(in_seconds(options)))
            meaning = "(in progress)" if name == "+WPI" else ""
            return Caption(name, fit(text, meaning, *_position(subject), self._deliveries.get(subject, "")))
        if subject.startswith(API):
            call = subject.removeprefix(API)
            request = _json(body)
            values = request.get("config", request)
            chosen = in_seconds({name: value for name, value in values.items() if value})
            shown = settings(chosen) if values else [as_text(body)]
            label = ".".join(part for part in call.split(".")[:3] if part.isupper())
            return Caption(label, fit(verb, subject, *shown), call.startswith((PULL, *METADATA_CALLS)))
        is_plain_request = reply and not subject.startswith("$KV.")
        reply_to = f"reply={self._subject(reply)}" if is_plain_request else ""
        return Caption(verb, fit(verb, self._subject(subject), reply_to, *headers, self._payload(body)))

    def _deliver(self, verb: str, subject: str, reply: str, status: str, headers: list[str], body: bytes) -> Caption:
        request = self._requests.get(subject, "")
        if reply.startswith(ACK):
            self._deliveries[reply] = "" if self.is_brief else as_text(body)
            return Caption(verb, fit(verb, subject, *_position(reply), *headers, self._payload(body)))
        if status:
            status = STATUS_NAMES.get(status, status)
            is_idle = status.startswith(IDLE_STATUSES) and not request.removeprefix(API).startswith(READ_CALLS)
            return Caption(status, fit(verb, status, request and f"(for {request})"), is_idle)
        if request.startswith(ACK):
            return Caption(verb, fit(verb, "(confirms the acknowledgement)", *_position(request)))
        if request.startswith((API, "$KV.")):
            return _api_response(verb, request, headers, body)
        if request and {"stream", "seq"} <= _json(body).keys():  # A stream confirms that it has stored a message.
            return Caption(verb, fit(verb, *settings(_json(body)), f"(for {request})"))
        reply_to = f"reply={self._subject(reply)}" if reply else ""
        return Caption(verb, fit(verb, self._subject(subject), reply_to, *headers, self._payload(body)))


def _header(line: str) -> str:
    prefix = "headers." if line.partition(":")[0] in RESERVED else ""
    return prefix + line.replace(": ", "=", 1)


def _api_response(verb: str, request: str, headers: list[str], body: bytes) -> Caption:
    """Describe JetStream's response to an API call or to a write to a bucket."""
    call = request.removeprefix(API)
    if call.startswith("DIRECT.GET."):
        fields = dict(header.partition("=")[::2] for header in headers)
        revision = f"revision={fields.get('Nats-Sequence')}"
        return Caption(verb, fit(verb, fields.get("Nats-Subject", ""), revision, as_text(body)))
    response = _json(body)
    if error := response.get("error"):
        text = f"error {error.get('err_code', error.get('code'))}: {error.get('description')}"
        return Caption("error", fit(verb, text, f"(for {request})"), call.startswith(METADATA_CALLS))
    if request.startswith("$KV.") and "seq" in response:
        return Caption(verb, fit(verb, f"revision={response['seq']}", f"(for {request})"))
    if stored := response.get("message"):
        value = as_text(base64.b64decode(stored.get("data", "")))
        return Caption(verb, fit(verb, stored["subject"], f"revision={stored['seq']}", value))
    counts: dict[str, Any] = {name: response[name] for name in ("num_pending", "num_ack_pending") if name in response}
    return Caption(verb, fit(verb, "OK", *settings(counts), f"(for {request})"), call.startswith(METADATA_CALLS))


def _position(ack_subject: str) -> list[str]:
    """Return the stream sequence number and the delivery count, which are part of an acknowledgement subject."""
    tokens = ack_subject.split(".")
    at = 4 if len(tokens) == 9 else 6  # The longer form also has a domain and an account.
    return [f"{name}={value}" for name, value in zip(("num_delivered", "stream_seq"), tokens[at:], strict=False)][::-1]


def _json(body: bytes) -> dict[str, Any]:
    try:
        value = json.loads(body)
    except ValueError:
        return {}
    return value if isinstance(value, dict) else {}
