"""Lesson 01's atomic updates count once only under the condition that the lesson states."""

import pytest
import redis

from labsupport import Proxy, Redis
from labsupport.checks.rpc import beside
from tests.support.waiting import LIMIT_S, until


@pytest.mark.parametrize(("has_key", "count"), [(False, 2), (True, 1)])
def test_a_watched_update_whose_reply_is_lost_counts_twice_without_an_idempotency_key(has_key, count):
    with (
        Redis().start(external=False) as store,
        Proxy(store.url) as network,
        redis.Redis.from_url(store.url) as observer,
        redis.Redis.from_url(network.url, socket_timeout=LIMIT_S, socket_connect_timeout=LIMIT_S) as client,
    ):

        def increment(pipe):
            if has_key and pipe.sismember("applied", "request-1"):
                return
            current = int(pipe.get("count") or 0)
            pipe.multi()
            pipe.set("count", current + 1)
            pipe.sadd("applied", "request-1")
            if current == 0:
                network.blackhole(toward="client")

        update = beside(client.transaction, increment, "count", "applied")
        until(lambda: observer.exists("count"), "the first attempt to be applied")
        network.reset()
        network.heal()
        update.result(LIMIT_S)
        assert int(observer.get("count")) == count
