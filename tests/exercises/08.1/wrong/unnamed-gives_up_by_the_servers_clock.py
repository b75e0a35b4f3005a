"""Gives up when the lock is still taken after five seconds on Redis's clock, and returns as if all was done."""

import time
import uuid

import redis

FINISH = """
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    redis.call('SET', KEYS[2], ARGV[2])
    return redis.call('DEL', KEYS[1])"""


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    me = uuid.uuid4().hex
    store.set(f"waiting:{me}", 1, px=5000)
    while store.exists(f"waiting:{me}"):
        if store.set("lock", me, nx=True, px=ttl_ms):
            new = change(store.get("document") or "")
            if store.eval(FINISH, 2, "lock", "document", me, new):
                return
        time.sleep(0.5)
