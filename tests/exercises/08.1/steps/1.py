import time
import uuid

import redis

def update(store_url, change, ttl_ms):
    """Apply `change` to the document exactly once, while holding the lock."""
    store = redis.Redis.from_url(store_url, decode_responses=True)
    while not store.set("lock", "locked", nx=True):
        time.sleep(0.01)
    document = store.get("document") or ""
    new_document = change(document)
    store.set("document", new_document)
    store.delete("lock")
