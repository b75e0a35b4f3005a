"""Begins again when the lock is gone at its release, though the write was done: the change is there twice."""

import time
import uuid

import redis

COMMIT = """
    if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
    redis.call('SET', KEYS[2], ARGV[2])
    return 1"""
RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    while True:
        me = uuid.uuid4().hex
        while not store.set("lock", me, nx=True, px=ttl_ms):
            time.sleep(0.02)
        text = change(store.get("document") or "")
        if store.eval(COMMIT, 2, "lock", "document", me, text) and store.eval(RELEASE, 1, "lock", me):
            return
