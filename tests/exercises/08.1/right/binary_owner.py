"""Uses random bytes, which are not valid UTF-8, as the value that identifies the lock holder."""

import time
import uuid

import redis


def update(store_url, change, ttl_ms):
    r = redis.Redis.from_url(store_url)
    me = uuid.uuid4().bytes
    while True:
        while not r.set("lock", me, nx=True, px=ttl_ms):
            time.sleep(0.3)
        new = change((r.get("document") or b"").decode())
        with r.pipeline() as p:
            try:
                p.watch("lock")
                if p.get("lock") != me:
                    continue
                p.multi()
                p.set("document", new)
                p.delete("lock")
                p.execute()
                return
            except redis.WatchError:
                pass
