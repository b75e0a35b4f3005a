"""Passes milliseconds to redis-py's Lock, which expects seconds."""

import contextlib

import redis
from redis.exceptions import LockNotOwnedError

WRITE = """
if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end
redis.call('set', KEYS[2], ARGV[2])
return 1
"""


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    write = store.register_script(WRITE)
    written = False
    while not written:
        with contextlib.suppress(LockNotOwnedError), store.lock("lock", timeout=ttl_ms, sleep=0.05) as lock:
            text = change(store.get("document") or "")
            written = write(keys=["lock", "document"], args=[lock.local.token, text])
