"""Run a learner's telethon in a `Panel`, with two processes of each role."""

from __future__ import annotations

import contextlib
import itertools
from collections.abc import Callable
from typing import Any

import grpc

from labsupport.lessons.l21_telethon.outside import PAID_SUBJECT, STATE_NAMES
from labsupport.lessons.l21_telethon.surroundings import Surroundings
from labsupport.services import Nats, RabbitMQ, Redis
from labsupport.services.network import ports
from labsupport.view.panels.panel import Panel

APIS = ("api-1", "api-2")
BACKGROUND = ("worker-1", "worker-2", "reporter-1", "reporter-2")
LINES = 3  # A box has room for this many lines.

Start = Callable[[str, str, dict[str, str]], Any]


class LiveTelethon(Panel):
    """A panel that starts a telethon on empty servers, and stops it when the panel ends.

    Args:
        start: Spawns the learner's program with a name, a role and its settings, and returns the process.
        bank_delay: A slider with the milliseconds for which the bank delays its response after it has taken money.

    Attributes:
        settings: The `env` of each process, by its name.

    >>> import ipywidgets
    >>> from labsupport import clean_up, spawn
    >>> from labsupport.lessons.l21_telethon.live_telethon import LiveTelethon
    >>> def start(name, role, env):
    ...     return spawn(print, role, "is not written yet", name=name)
    >>> panel = LiveTelethon(start, bank_delay=ipywidgets.IntSlider(0))
    >>> panel.donors()
    'api-1 is UNAVAILABLE'
    >>> clean_up()
    """

    def __init__(self, start: Start, bank_delay: Any) -> None:
        self.settings: dict[str, dict[str, str]] = {}
        self._lines: dict[str, list[str]] = {"bank": [], "screen": [], "subscriber": []}
        self._next_api = itertools.cycle(APIS)
        self._system = None
        with contextlib.ExitStack() as resources:
            # RabbitMQ is slow to start, so it keeps running, and each run gets an empty virtual host.
            rabbitmq = RabbitMQ.shared().start(external=False)
            rabbitmq.recover()
            redis = resources.enter_context(Redis().start(external=False))
            nats = resources.enter_context(Nats().start(external=False))
            urls = {
                "LAB_REDIS_URL": redis.url,
                "LAB_RABBITMQ_URL": resources.enter_context(rabbitmq.namespace()),
                "LAB_NATS_URL": nats.url,
            }
            self._outside = Surroundings(resources, nats.url, self._note)
            self._outside.bank_delay_s = lambda: bank_delay.value / 1000
            first_api, second_api, *background = (
                self._spawn(resources, start, name, urls) for name in (*APIS, *BACKGROUND)
            )
            front = [first_api, self.donors, second_api, self.subscriber]
            parts = [front, [redis, rabbitmq, nats], background, [self.bank, self.screen]]
            super().__init__(parts, readings=[self._totals, self._problems, self._box_texts])
            self._resources = resources.pop_all()
        for name, address in (("bank", self._outside.bank_address), ("screen", self._outside.screen_address)):
            self._system._seen.servers[int(address.rpartition(":")[2])] = name

    def donors(self) -> str:
        """Make a pledge at the next API process, and return what the donor saw."""
        api = next(self._next_api)
        pledge, reply = self._outside.make_pledge(self.settings[api]["API_ADDRESS"])
        if reply.code == grpc.StatusCode.OK:
            return f"{pledge.id} {STATE_NAMES.get(reply.status.state, 'has no state')}"
        if reply.code == grpc.StatusCode.UNAVAILABLE:
            return f"{api} is UNAVAILABLE"
        return f"✗ {api}: {reply}"

    # The next three parties are boxes without buttons, because the check never lets them lose their records either.

    def bank(self) -> str:
        """Return what the bank has done last."""
        return "\n".join(self._lines["bank"]) or "no Charge yet"

    def screen(self) -> str:
        """Return what the screen has done last."""
        return "\n".join(self._lines["screen"]) or "no Show yet"

    def subscriber(self) -> str:
        """Return the latest announcements."""
        return "\n".join(self._lines["subscriber"]) or "no announcement yet"

    def _spawn(self, resources: contextlib.ExitStack, start: Start, name: str, urls: dict[str, str]) -> Any:
        # A first program serves the API in every role, so each process needs a port of its own.
        api_ports = ports.draw(1)
        resources.callback(ports.give_back, api_ports)
        self.settings[name] = self._outside.settings(f"{ports.HOST}:{api_ports[0]}") | urls
        role = name.partition("-")[0]
        process = start(name, role, self.settings[name])
        resources.callback(process._discard)
        return process

    def _note(self, party: str, line: str) -> None:
        self._lines[party] = [*self._lines[party], line][-LINES:]
        if party == "subscriber" and self._system:
            self._system._seen.see("NATS", party, f"MSG {PAID_SUBJECT}")

    def _totals(self) -> dict[str, int | None]:
        shown = self._outside.screen.cents  # If this were read second, it could briefly exceed the bank's total.
        return {"bank's total": self._outside.bank.total, "screen's total": shown}

    def _problems(self) -> dict[str, int]:
        waiting = self._outside.accepted - self._outside.decided
        return {"waiting": len(waiting), "charged twice": self._outside.count_charged_twice()}

    def _box_texts(self) -> dict[str, str]:
        return {"bank": self.bank(), "screen": self.screen(), "subscriber": self.subscriber()}

    def _close(self, successor: Panel | None = None) -> None:
        with self._resources:
            super()._close(successor)
