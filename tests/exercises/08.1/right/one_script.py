"""Compared, written and given back in one step."""

import time
import uuid

import redis

WRITE = """
if redis.call('GET', KEYS[1]) ~= ARGV[1] then
    return 0
end
redis.call('SET', KEYS[2], ARGV[2])
redis.call('DEL', KEYS[1])
return 1
"""


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    while True:
        me = str(uuid.uuid4())
        while not store.set("lock", me, nx=True, px=ttl_ms):
            time.sleep(0.01)
        text = change(store.get("document") or "")
        if store.eval(WRITE, 2, "lock", "document", me, text):
            return
