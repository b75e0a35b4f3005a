import time
import uuid

import redis

WRITE_IF_OWNER = """
if redis.call('GET', KEYS[1]) ~= ARGV[1] then
    return 0
end
redis.call('SET', KEYS[2], ARGV[2])
redis.call('DEL', KEYS[1])
return 1
"""

def update(store_url, change, ttl_ms):
    """Apply `change` to the document exactly once, while holding the lock."""
    store = redis.Redis.from_url(store_url, decode_responses=True)
    owner = str(uuid.uuid4())  # This value in the lock identifies its holder.
    while True:
        pause_s = 0.01
        while not store.set("lock", owner, nx=True, px=ttl_ms):
            time.sleep(pause_s)
            pause_s *= 2
        document = store.get("document") or ""
        new_document = change(document)
        if store.eval(WRITE_IF_OWNER, 2, "lock", "document", owner, new_document):
            return
