"""Check task T.4 on three Redis servers, and kill each of them in turn."""

from __future__ import annotations

import traceback
from typing import Any

import redis

from labsupport.checks.ledger import NO_EXPIRY, preload_client
from labsupport.checks.run import situation
from labsupport.checks.stage import SERVERS_S, Stage
from labsupport.lessons.tour.cards import items_of
from labsupport.lessons.tour.checks import CUSTOMERS
from labsupport.lessons.tour.checks.store import connect
from labsupport.observe.child.returned import quote
from labsupport.services import Redis

UNREACHABLE = "redis.ConnectionError"


def preload() -> None:
    preload_client()


def put_all(given: Any, tell: Any, urls: list[str], cards: dict[str, str]) -> None:
    stores = [connect(url) for url in urls]
    for key, value in cards.items():
        given.put(stores, key, value)


def is_first_failure(error: BaseException) -> bool:
    """Return whether the client raised `error` while the learner's code was not handling an earlier failure."""

    def in_client(raised: BaseException) -> list[bool]:
        frames = traceback.walk_tb(raised.__traceback__)
        return [frame.f_globals.get("__name__", "").startswith("redis.") for frame, _ in frames]

    earlier = error.__context__
    while earlier and all(in_client(earlier)):
        earlier = earlier.__context__
    return earlier is None and in_client(error)[-1]


def first_wrong_read(
    given: Any, tell: Any, urls: list[str], cards: dict[str, str | None]
) -> tuple[str, str, bool] | None:
    """Return the first key for which `get` has the wrong outcome, that outcome, and whether it gave up at once."""
    stores = [connect(url) for url in urls]
    for key, value in cards.items():
        try:
            if (result := given.get(stores, key)) != value:
                return key, quote(result), False
        except redis.ConnectionError as error:
            return key, UNREACHABLE, is_first_failure(error)
    return None


def read_around_put(given: Any, tell: Any, urls: list[str], key: str, value: str) -> str:
    stores = [connect(url) for url in urls]
    given.get(stores, key)
    given.put(stores, key, value)
    return quote(given.get(stores, key))


class Replicating(Stage):
    """The test cases of task T.4."""

    passed = "every card could still be read, whichever server crashed"

    def begin(self) -> None:
        self.servers = [self.keep_open(self.run.lend(Redis)) for _ in range(3)]
        # A value such as a pickle is not valid text, so these clients do not decode.
        self.stores: list[Any] = [
            self.keep_open(redis.Redis.from_url(server.url, socket_timeout=SERVERS_S)) for server in self.servers
        ]
        self.cards: dict[str, str | None] = {}
        self.blank = self.run.random.choice(CUSTOMERS)  # This customer's card is replaced with an empty string.

    @situation("all servers are up", requirement=1)
    def healthy(self) -> None:
        self.put({name: f"Hello, {name}" for name in CUSTOMERS})
        self.require_cards(" after another process had called put with that key")

    @situation("a client reads a card, replaces it, and reads it again", requirement=1)
    def read_again(self) -> None:
        key = self.run.random.choice(CUSTOMERS)
        value = "Get well soon"
        got = self.launch("client", read_around_put, urls=self.urls("client"), key=key, value=value).result()
        self.must(
            got == repr(value),
            misconception="",
            sentence=f"after put(stores, {key!r}, {value!r}), get returned {got}",
        )

    @situation("a card is replaced, and an unknown one is read", requirement=1)
    def replaced(self) -> None:
        names = self.run.random.sample(CUSTOMERS, len(CUSTOMERS))
        self.put({name: f"Happy birthday, {name}" for name in names} | {self.blank: ""})
        self.cards["Zoe"] = None
        # The two unusual keys are read last, so that a general mistake is shown on an ordinary card.
        self.cards = dict(sorted(self.cards.items(), key=lambda card: not card[1]))
        self.require_cards()

    @situation("the replicas are counted", requirement=2)
    def placement(self) -> None:
        cards = {name: f"Thank you, {name}" for name in CUSTOMERS}
        self.put(cards)
        entries = self.entries()
        # The learner names the keys, so a card is found by the text with which all its versions end.
        places = {
            name: [place for place, entry in entries.items() if f", {name}" in entry] or self.changed_by_put(name)
            for name in cards
        }
        contents = [[name for name in cards if index in dict(places[name])] for index in range(len(self.stores))]
        listing = [f"server {index} has {', '.join(keys) or 'nothing'}" for index, keys in enumerate(contents)]
        for key in CUSTOMERS:
            count = sum(key in keys for keys in contents)
            self.must(count == 2, misconception="", sentence=f"{key!r} is on {count} of 3 servers", evidence=listing)
        self.must(all(contents), misconception="", sentence="one server has no keys at all", evidence=listing)
        expiring = [key for name in cards for index, key in places[name] if self.stores[index].ttl(key) > NO_EXPIRY]
        self.must(
            not expiring,
            misconception="",
            sentence="your `put` sets an expiry time, after which Redis deletes the value",
            requirement=1,
        )

    @situation("one server is down", requirement=3)
    def crashes(self) -> None:
        self.put({self.blank: ""})
        for index, server in enumerate(self.servers):
            self.wire.show(f"check: kills server {index}")
            server.nodes[0].kill()
            self.require_cards(f" while server {index} was down", is_down=True)
            if server is not self.servers[-1]:
                self.wire.show(f"check: restarts server {index}")
                server.recover()

    def entries(self) -> dict[tuple[int, bytes], str]:
        """Return the contents of all servers, by each server's index and key."""
        return {
            (index, key): repr((key, items_of(store, key)))
            for index, store in enumerate(self.stores)
            for key in store.keys("*")
        }

    def changed_by_put(self, name: str) -> list[tuple[int, bytes]]:
        """Find a card whose text is encoded: replace it, and return the entries that change."""
        before = self.entries()
        self.put({name: f"Get well, {name}"})
        return [place for place, entry in self.entries().items() if entry != before.get(place)]

    def urls(self, who: str) -> list[str]:
        return [self.wire.relay(server.url, who, f"server {index}") for index, server in enumerate(self.servers)]

    def put(self, cards: dict[str, str]) -> None:
        self.launch("writer", put_all, urls=self.urls("writer"), cards=cards).result()
        self.cards.update(cards)

    def require_cards(self, when: str = "", is_down: bool = False) -> None:
        if wrong := self.launch("reader", first_wrong_read, urls=self.urls("reader"), cards=self.cards).result():
            key, outcome, gave_up = wrong
            self.story(key)
            verb = "raised" if outcome == UNREACHABLE else "returned"
            value = self.cards[key]
            history = {"": "after a put of an empty string, ", None: "for a key that was never stored, "}
            self.must(
                False,
                misconception={"no_fallback": is_down and gave_up and value is not None},
                sentence=f"{history.get(value, '')}get(stores, {key!r}) {verb} {outcome}{when}",
                expected="'' (the empty string)" if value == "" else repr(value),
                got="" if outcome == UNREACHABLE else outcome,
            )
