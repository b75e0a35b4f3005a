"""Writes and deletes without looking at the lock: a holder that slept overwrites another's change."""

import time
import uuid

import redis


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    while True:
        me = uuid.uuid4().hex
        while not store.set("lock", me, nx=True, px=ttl_ms):
            time.sleep(0.02)
        text = change(store.get("document") or "")
        store.set("document", text)
        store.delete("lock")
        return
