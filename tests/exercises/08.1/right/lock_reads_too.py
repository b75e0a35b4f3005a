"""One script takes the lock and reads, another writes and gives it back; waits grow up to half a second."""

import random
import time
import uuid

import redis

TAKE = """
    if not redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then return false end
    return redis.call('GET', KEYS[2]) or ''
"""

COMMIT = """
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    redis.call('SET', KEYS[2], ARGV[2])
    redis.call('DEL', KEYS[1])
    return 1"""


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    me, pause = str(uuid.uuid4()), 0.01
    while True:
        old = store.eval(TAKE, 2, "lock", "document", me, ttl_ms)
        if old is None:
            time.sleep(random.uniform(pause / 2, pause))
            pause = min(pause * 2, 0.5)
        elif store.eval(COMMIT, 2, "lock", "document", me, change(old)):
            return
