"""Provide the Redis server that several of the tour's checks need."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from typing import Any

import redis

from labsupport.checks.ledger import HANDSHAKE
from labsupport.checks.stage import SERVERS_S, Stage
from labsupport.observe.child import Child
from labsupport.observe.wiretap import Stop
from labsupport.services import Redis

POLLS = 4  # A process that has sent the same command this often is waiting for something, such as a lock.


def connect(url: str) -> Any:
    """Return a client that decodes its replies, as those of the notebooks do, and that outlasts a held message."""
    return redis.Redis.from_url(url, decode_responses=True, socket_timeout=SERVERS_S)


class StoreStage(Stage):
    """A check whose cases each start with an empty Redis server at `url`. `store` is the check's own client."""

    def begin(self) -> None:
        self.url = self.keep_open(self.run.lend(Redis)).url
        self.store = self.keep_open(connect(self.url))

    def before_each(self) -> None:
        self.store.flushdb()
        self.story()

    def empty(self) -> None:
        self.wire.show("check: empties Redis")
        self.before_each()

    def round_trip(self) -> None:
        self.store.ping()

    def each_command(self, who: str, start: Callable[[], Child]) -> Iterator[tuple[Child, Stop]]:
        """Start the process `who` on an empty server again and again, and hold back each of its commands in turn."""

        def start_afresh() -> Child:
            self.empty()
            return start()

        return self.each_message(
            start_afresh,
            is_done=lambda child: child.has_ended,
            wanted=lambda event: event.kind == "command" and event.who == who and event.name not in HANDSHAKE,
        )

    def let_run(self, child: Child) -> bool:
        """Wait until a process has ended or cannot get further on its own. Return whether it has ended."""

        def is_polling() -> bool:
            sent = Counter(event.words for event in self.said(child, "command") if event.name not in HANDSHAKE)
            return max(sent.values(), default=0) >= POLLS

        self.happens(lambda: child.has_ended or is_polling(), by=child)
        return child.has_ended
