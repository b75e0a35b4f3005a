"""Provide the Redis server that several of the tour's checks need."""

from __future__ import annotations

from typing import Any

import redis

from labsupport.checks.stage import SERVERS_S, Stage
from labsupport.services import Redis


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

    def round_trip(self) -> None:
        self.store.ping()
