"""Check task T.3 by publishing the events of several cities on a real NATS server."""

from __future__ import annotations

import asyncio
import re
from collections import Counter
from typing import Any

import nats

from labsupport.checks.run import situation
from labsupport.checks.stage import SERVERS_S, Stage
from labsupport.lessons.tour.checks import CUSTOMERS
from labsupport.observe.child import Child, ChildEnded
from labsupport.observe.child.clock import CLOCK, MUCH_LATER_S
from labsupport.observe.child.returned import quote
from labsupport.observe.record.calls import shown_as
from labsupport.services import Nats

CITIES = ("accra", "cairo", "delhi", "hanoi", "oslo", "quito", "seoul")
OTHER_SUBJECTS = ("cards.lima.ordered", "posters.lima.printed", "cards.lima.misprinted", "cards.closed")
OTHER_PAYLOAD = "Tony"
TICK_S = 0.01


async def keep_time(tell: Any) -> None:
    """Keep the event loop awake until the clock has jumped, and report when the overdue timers have had their turn."""
    while not CLOCK.offset_s:
        await asyncio.sleep(TICK_S)
    for _ in range(20):  # A timeout takes several iterations of the loop to reach the learner's code.
        await asyncio.sleep(0)
    tell("later")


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
        call = f"show({quote(city)}, {quote(name)})"
        tell("shown", call=call, **shown_as(call))

    nc.subscribe = confirmed_subscribe  # type: ignore[method-assign]
    CLOCK.share_with("asyncio.base_events")
    timekeeper = asyncio.create_task(keep_time(tell))
    await given.follow_printing(nc, show)
    await timekeeper
    await asyncio.Event().wait()  # An answer with a callback has returned, and is still subscribed.


class Following(Stage):
    """The test cases of task T.3."""

    passed = "your subscriber reported the printed cards of every city, and nothing else"

    def begin(self) -> None:
        self.url = self.keep_open(self.run.lend(Nats)).url
        self.expected: list[str] = []

    @situation("a card is printed in Paris", requirement=1)
    def example(self) -> None:
        self.worker = self.launch("subscriber", subscribe, url=self.wire.relay(self.url, "subscriber"))
        self.keep_open(self.worker)  # It must end before the server does, or it logs the broken connection.
        self.until(lambda: self.worker.heard("subscribed"), what="your function to subscribe")
        self.require_cards(("paris", "Ada"))

    @situation("the shop opens in other cities", requirement=1)
    def new_cities(self) -> None:
        first, second = self.run.random.sample(CITIES, 2)
        self.require_cards((first, self.run.random.choice(CUSTOMERS)), (second, "Zoë"))

    @situation("two customers have the same name", requirement=1)
    def namesakes(self) -> None:
        self.require_cards(("rome", "Ada"), ("rome", "Ada"))

    @situation("other events are published too", requirement=2)
    def other_events(self) -> None:
        for subject, name in zip(OTHER_SUBJECTS, CUSTOMERS, strict=False):
            self.require_cards(("bern", name), after=subject)

    @situation("no card is printed for an hour", requirement=1)
    def quiet_hour(self) -> None:
        self.wait_for_reaction(self.worker)
        self.wire.show("check: advances your subscriber's clock by an hour")
        self.worker.advance(MUCH_LATER_S)
        try:
            self.until(lambda: self.worker.heard("later"), what="your subscriber to wait for the next card")
            self.require_cards(("paris", "Grace"), when="after a quiet hour, ")
        except ChildEnded:
            failure = self.worker.failure
            error = failure.lines[-1] if failure else ""
            self.must(
                not error.startswith("TimeoutError"),
                misconception={"silence_ends_it": "nats: timeout" in error},
                sentence="your subscriber ended while no card was printed, so it would miss the next one",
                got=error,
            )
            raise

    def shown(self) -> list[str]:
        return [event["call"] for event in self.worker.heard("shown")]

    def require_cards(self, *cards: tuple[str, str], after: str = "", when: str = "") -> None:
        """Publish printed cards, after a message to the subject `after`. Each card so far must be shown once."""
        calls = [f"show({city!r}, {name!r})" for city, name in cards]
        self.expected += calls
        messages = [(f"cards.{city}.printed", name) for city, name in cards]
        asyncio.run(self.publish([(after, OTHER_PAYLOAD), *messages] if after else messages))
        self.happens(lambda: len(self.shown()) >= len(self.expected), progress=self.shown)
        shown = Counter(self.shown())
        extra = next(iter(shown - Counter(self.expected)), "")
        self.must(
            not (after and OTHER_PAYLOAD in extra),
            misconception="",
            sentence=f"your subscriber reported a message to {after}, which is not a printed card",
            at=(": MSG ", after),
        )
        missing = Counter(self.expected) - shown
        for (subject, name), call in zip(messages, calls, strict=True):
            if call in missing and extra not in self.expected:
                got = extra or "no call of show"
                is_bytes = extra == call.replace(repr(name), repr(name.encode()))
                self.must(
                    False,
                    misconception={"passes_bytes": is_bytes} if extra else self.diagnose_timeout(self.worker),
                    sentence=f'{when}the {"second " * (call in shown)}message "{name}" to {subject} led to {got}',
                    expected=call,
                    got=got,
                    requirement=1,
                )
        self.must(not extra, misconception="", sentence=f"your subscriber called {extra} too often", requirement=1)
        # A subscriber that crashes just after its call of show fails this case, and not the next one.
        self.wait_for_reaction(self.worker)
        self.worker.sync()
        if self.worker.failure:
            raise ChildEnded(self.worker, "it to continue")

    def diagnose_timeout(self, actor: Child) -> str:
        line = "".join(actor.where()[-1:])
        return "blocks_the_loop" if re.search(r"(?<!await )(?<![\w.])(time\.)?sleep\(", line) else ""

    def round_trip(self) -> None:
        asyncio.run(self.publish([]))

    async def publish(self, messages: list[tuple[str, str]]) -> None:
        async with await nats.connect(self.url, connect_timeout=SERVERS_S) as nc:
            for subject, name in messages:
                self.wire.show(f'check: publishes "{name}" to {subject}')
                await nc.publish(subject, name.encode())
