"""Gives the lock back if it still has it, and then writes."""

import time
import uuid

import redis

RELEASE = """
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    return redis.call('DEL', KEYS[1])"""


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    while True:
        me = uuid.uuid4().hex
        while not store.set("lock", me, nx=True, px=ttl_ms):
            time.sleep(0.01)
        new = change(store.get("document") or "")
        if store.eval(RELEASE, 1, "lock", me):
            store.set("document", new)
            return
