"""The tour's shop keeps its orders through a crash of Redis only with the setting that the tour names."""

import pytest
import redis

from labsupport import Redis

DEFAULT_SNAPSHOTS = "3600 1 300 100 60 10000"


@pytest.mark.parametrize(("appendonly", "cards"), [("no", 0), ("yes", 1)])
def test_a_crash_of_redis_loses_stored_orders_without_the_append_only_file(appendonly, cards):
    with Redis().start(external=False) as server, redis.Redis.from_url(server.url) as store:
        store.config_set("save", DEFAULT_SNAPSHOTS)
        store.config_set("appendonly", appendonly)
        store.hset("cards", "order-1", "Hello, Ada")
        server.nodes[0].restart()
        assert store.hlen("cards") == cards
