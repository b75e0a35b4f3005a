"""Waits on the server for a signal that the lock is free, and adds a short random sleep before each attempt."""

import random
import uuid
from time import sleep

import redis

FINISH = """
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    redis.call('SET', KEYS[2], ARGV[2])
    redis.call('DEL', KEYS[1], KEYS[3])
    return redis.call('RPUSH', KEYS[3], 'free')"""


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    while True:
        me = uuid.uuid4().hex
        while not store.set("lock", me, nx=True, px=ttl_ms):
            store.blpop("released", timeout=0.3)
            sleep(random.uniform(0, 0.02))
        new = change(store.get("document") or "")
        if store.eval(FINISH, 3, "lock", "document", "released", me, new):
            return
