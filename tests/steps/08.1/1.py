import time
import uuid

import redis

WRITE_IF_OWNER = """
-- Stage 3: If the lock is still yours, write the document and release the lock.
"""

def update(store_url, change, ttl_ms):
    """Apply `change` to the document exactly once, while holding the lock."""
    store = redis.Redis.from_url(store_url, decode_responses=True)
    owner = str(uuid.uuid4())  # This value in the lock identifies its holder.
    while not store.set("lock", owner, nx=True):
        time.sleep(0.01)
    document = store.get("document") or ""
    new_document = change(document)
    store.set("document", new_document)
    store.delete("lock")
