"""The lock holds a number that Redis counts up; a registered script writes only under that number."""

import time

import redis

COMMIT = """
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    redis.call('SET', KEYS[2], ARGV[2])
    redis.call('DEL', KEYS[1])
    return 1"""


def update(store_url, change, ttl_ms):
    with redis.Redis.from_url(store_url, decode_responses=True) as store:
        commit = store.register_script(COMMIT)
        while True:
            token = store.incr("lock-counter")
            if not store.set("lock", token, nx=True, px=ttl_ms):
                time.sleep(0.1)
            elif commit(keys=["lock", "document"], args=[token, change(store.get("document") or "")]):
                return
