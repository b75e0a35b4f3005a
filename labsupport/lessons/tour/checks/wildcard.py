"""Check task T.3 by publishing the events of several cities on a real NATS server."""

from __future__ import annotations

import asyncio
from typing import Any

import nats

from labsupport.checks.run import situation
from labsupport.checks.stage import SERVERS_S, Stage
from labsupport.lessons.tour.checks import CUSTOMERS
from labsupport.services import Nats

CITIES = ("accra", "cairo", "delhi", "hanoi", "oslo", "quito", "seoul")


async def subscribe(given: Any, tell: Any, url: str) -> None:
    nc = await nats.connect(url, connect_timeout=SERVERS_S)
    plain_subscribe = nc.subscribe

    async def confirmed_subscribe(*arguments: Any, **options: Any) -> Any:
        subscription = await plain_subscribe(*arguments, **options)
        for _ in range(2):  # The first PING can overtake the buffered SUB.
            await nc.flush(int(SERVERS_S))
        tell("subscribed")
        return subscription

    def show(city: object, name: object) -> None:
        tell("shown", call=f"show({city!r}, {name!r})")

    nc.subscribe = confirmed_subscribe  # type: ignore[method-assign]
    await given.follow_printing(nc, show)
    await asyncio.Event().wait()  # An answer with a callback has returned, and is still subscribed.


class Following(Stage):
    """The test cases of task T.3."""

    passed = "your subscriber reported the printed cards of every city, and nothing else"

    def begin(self) -> None:
        self.url = self.keep_open(self.run.lend(Nats)).url

    @situation("a card is printed in Paris", requirement=1)
    def example(self) -> None:
        self.worker = self.launch("subscriber", subscribe, url=self.wire.relay(self.url, "subscriber"))
        self.keep_open(self.worker)  # It must end before the server does, or it logs the broken connection.
        self.until(lambda: self.worker.heard("subscribed"), what="your function to subscribe")
        self.require_card("paris", "Ada")

    @situation("the shop opens in other cities", requirement=1)
    def new_cities(self) -> None:
        for city in self.run.random.sample(CITIES, 2):
            self.require_card(city, self.run.random.choice(CUSTOMERS))

    @situation("other events are published too", requirement=2)
    def other_events(self) -> None:
        for subject in ("cards.lima.ordered", "posters.lima.printed"):
            self.require_card("paris", "Ada", after=subject)

    def require_card(self, city: str, name: str, after: str = "") -> None:
        """Publish a printed card, after a message to the subject `after`, and require that only the card is shown."""
        seen = len(self.worker.heard("shown"))
        subject = f"cards.{city}.printed"
        asyncio.run(self.publish({after: "Grace", subject: name} if after else {subject: name}))
        shown = self.happens(lambda: self.worker.heard("shown")[seen:])
        got = shown[0]["call"] if shown else "no call of show"
        expected = f"show({city!r}, {name!r})"
        self.must(
            not (after and "Grace" in got),
            misconception="",
            sentence=f"your subscriber reported a message to {after}, which is not a printed card",
        )
        self.must(
            got == expected,
            misconception={"passes_bytes": got == f"show({city!r}, {name.encode()!r})"},
            sentence=f'the message "{name}" to {subject} led to {got}',
            expected=expected,
            got=got,
            requirement=1,
        )

    def round_trip(self) -> None:
        asyncio.run(self.publish({}))

    async def publish(self, messages: dict[str, str]) -> None:
        async with await nats.connect(self.url, connect_timeout=SERVERS_S) as nc:
            for subject, name in messages.items():
                self.wire.show(f'check: publishes "{name}" to {subject}')
                await nc.publish(subject, name.encode())
