"""Doubles the pause after each try for the lock, without an end."""

import time
import uuid

import redis

FINISH = """
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    redis.call('SET', KEYS[2], ARGV[2])
    return redis.call('DEL', KEYS[1])"""


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    me = uuid.uuid4().hex
    while True:
        pause_s = 0.1
        while not store.set("lock", me, nx=True, px=ttl_ms):
            time.sleep(pause_s)
            pause_s *= 2  # do not press a busy store
        new = change(store.get("document") or "")
        if store.eval(FINISH, 2, "lock", "document", me, new):
            return
