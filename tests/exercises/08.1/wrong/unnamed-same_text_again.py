"""Takes a new lock after it has lost one, and writes the text that it had made of the old document."""

import time
import uuid

import redis

WRITE = """
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
redis.call('SET', KEYS[2], ARGV[2])
return redis.call('DEL', KEYS[1])
"""


def update(store_url, change, ttl_ms):
    store, new = redis.Redis.from_url(store_url, decode_responses=True), None
    while True:
        token = uuid.uuid4().hex
        while not store.set("lock", token, nx=True, px=ttl_ms):
            time.sleep(0.01)
        if new is None:
            new = change(store.get("document") or "")
        if store.eval(WRITE, 2, "lock", "document", token, new):
            return
