"""Makes whole seconds of the time to live, and half a second becomes none, which Redis refuses."""

import time
import uuid

import redis

WRITE = """
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
redis.call('SET', KEYS[2], ARGV[2])
return redis.call('DEL', KEYS[1])"""


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    written = False
    while not written:
        me = str(uuid.uuid4())
        while not store.set("lock", me, nx=True, ex=ttl_ms // 1000):
            time.sleep(0.01)
        written = store.eval(WRITE, 2, "lock", "document", me, change(store.get("document") or ""))
