"""Takes the lock with redis-py's Lock, writes by a fenced script, and lets the library give the lock back."""

import uuid

import redis
from redis.exceptions import LockError

WRITE = """
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    redis.call('SET', KEYS[2], ARGV[2])
    return 1"""


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url)
    written = False
    while not written:
        token = uuid.uuid4().hex
        lock = store.lock("lock", timeout=ttl_ms / 1000, sleep=0.05)
        lock.acquire(token=token)
        try:
            text = change((store.get("document") or b"").decode())
            written = store.eval(WRITE, 2, "lock", "document", token, text)
        finally:
            try:
                lock.release()
            except LockError:
                pass  # it had expired
