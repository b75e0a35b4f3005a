"""Fenced write and fenced release are two scripts; it waits 0.8 s between tries and begins again by calling
itself."""

import secrets
import time

import redis

WRITE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('SET', KEYS[2], ARGV[2]) end"
RELEASE = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end"


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    me = secrets.token_hex(16)
    while not store.set("lock", me, nx=True, px=ttl_ms):
        time.sleep(0.8)
    try:
        written = store.eval(WRITE, 2, "lock", "document", me, change(store.get("document") or ""))
    finally:
        store.eval(RELEASE, 1, "lock", me)
        store.close()
    if not written:
        update(store_url, change, ttl_ms)
