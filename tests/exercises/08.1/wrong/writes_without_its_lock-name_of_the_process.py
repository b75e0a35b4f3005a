"""The lock's value is the process number, which is 1 in every container."""

import os
import time

import redis

WRITE = """
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
redis.call('SET', KEYS[2], ARGV[2])
return redis.call('DEL', KEYS[1])
"""


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    while True:
        while not store.set("lock", os.getpid(), nx=True, px=ttl_ms):
            time.sleep(0.01)
        if store.eval(WRITE, 2, "lock", "document", os.getpid(), change(store.get("document") or "")):
            return
