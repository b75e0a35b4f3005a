"""Reads the document once and then waits for the lock, while others may write."""

import time
import uuid

import redis

FINISH = """
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    redis.call('SET', KEYS[2], ARGV[2])
    return redis.call('DEL', KEYS[1])"""


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    while True:
        me = uuid.uuid4().hex
        old = store.get("document") or ""
        while not store.set("lock", me, nx=True, px=ttl_ms):
            time.sleep(0.01)
        if store.eval(FINISH, 2, "lock", "document", me, change(old)):
            return
