"""Reads and changes the document first, and takes the lock only to write."""

import time
import uuid

import redis

WRITE = """
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
redis.call('SET', KEYS[2], ARGV[2])
return redis.call('DEL', KEYS[1])"""


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    while True:
        text, me = change(store.get("document") or ""), str(uuid.uuid4())
        if store.set("lock", me, nx=True, px=ttl_ms) and store.eval(WRITE, 2, "lock", "document", me, text):
            return
        time.sleep(0.01)
