"""Provide the base class of checks for asynchronous code that uses core NATS."""

from __future__ import annotations

import functools
import itertools
import json
from collections.abc import Callable
from typing import Any

from labsupport.checks.nats.commands import NatsDrivers
from labsupport.checks.nats.server import lent
from labsupport.checks.rpc import ShownCall, format_call, shown_call
from labsupport.checks.run import Misconception
from labsupport.checks.stage import Stage
from labsupport.observe.child import Child
from labsupport.observe.wiretap import WireEvent
from labsupport.observe.wiretap.narrators.fields import word


def decoded(event: WireEvent) -> Any:
    """Return the JSON value in a message's payload, or None if the payload is not valid JSON."""
    try:
        return json.loads(event.bodies[0])
    except ValueError:
        return None


class NatsStage(Stage):
    """The base class of checks for asynchronous code that uses core NATS.

    Attributes:
        if_loop_blocked: The misconception to report if the learner's code blocks the event loop.
        client: The check's own connection, which bypasses the wiretap.
    """

    if_loop_blocked: Misconception = ""

    def begin(self) -> None:
        self.url, self.client = self._open.enter_context(lent(self.run))
        self._drivers = NatsDrivers(self, self.url, self.if_loop_blocked)
        self._inboxes = itertools.count(1)

    def connect(self, who: str, driver: Callable[..., Any], **args: Any) -> Child:
        """Start a child process that calls `driver` with a `url` argument. That URL reaches NATS via the wiretap.

        The driver must use `obeying`.
        """
        return self._drivers.connect(who, driver, **args)

    def order(self, actor: Child, do: str, *arguments: Any) -> ShownCall:
        """Send the command `do` to the child process `actor` without waiting, and return a future for its result."""
        ask = functools.partial(self._drivers.order, actor, do, *arguments)
        return shown_call(self.wire, self._names[actor], format_call(do, arguments), ask)

    def command(self, actor: Child, do: str = "turn", *arguments: Any) -> Any:
        """Run the command `do` in the child process `actor`, and return its result.

        The command must be quick. If it times out, the learner's answer fails for blocking the event loop.
        """
        return self._drivers.command(actor, do, *arguments)

    def skip(self, actor: Child, seconds: float, *, despite_requests: bool = False) -> None:
        """Simulate a long wait by moving the clocks of the process `actor` forward. See `driver.skip`."""
        self._drivers.skip(actor, seconds, despite_requests=despite_requests)

    def send(self, subject: str, *bodies: bytes, reply: str = "") -> None:
        """Publish messages, and wait until the server has processed them."""
        for body in bodies:
            self.client.publish(subject, body, reply)
        self.client.echo()

    def request(self, subject: str, body: bytes) -> str:
        """Publish a request, and return its reply subject."""
        inbox = f"answers.{next(self._inboxes)}"
        self.wire.note(f"check: sends the request {word(body)} on {subject}, with the reply subject {inbox}")
        self.send(subject, body, reply=inbox)
        return inbox

    def answers(self, inbox: str) -> list[Any]:
        """Return the decoded JSON payloads that the learner's code has published to a reply subject."""
        return [decoded(event) for event in self.wire.events if event.kind == "publish" and event.words == (inbox,)]

    def round_trip(self) -> None:
        self.client.echo()

    def facts(self) -> list[str]:
        return self._drivers.callback_errors()
