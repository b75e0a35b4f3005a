"""A transaction that does nothing if the lock has changed since it was looked at."""

import time
import uuid

import redis


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    me = uuid.uuid4().hex
    done = False
    while not done:
        if not store.set("lock", me, nx=True, px=ttl_ms):
            time.sleep(0.02)
            continue
        text = change(store.get("document") or "")
        with store.pipeline() as pipe:
            try:
                pipe.watch("lock")
                if pipe.get("lock") == me:
                    pipe.multi()
                    pipe.set("document", text)
                    pipe.delete("lock")
                    pipe.execute()
                    done = True
            except redis.WatchError:
                pass
