"""No script: WATCH on the lock, and a transaction that fails if the lock has changed or expired."""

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
        with store.pipeline() as pipe:
            try:
                pipe.watch("lock")
                if pipe.get("lock") != me:
                    continue
                pipe.multi()
                pipe.set("document", text)
                pipe.delete("lock")
                pipe.execute()
                return
            except redis.WatchError:
                continue
