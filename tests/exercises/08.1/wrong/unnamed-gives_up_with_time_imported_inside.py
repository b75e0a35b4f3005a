"""Gives up after 30 seconds, and imports `time` inside the function."""

import uuid

import redis


def update(store_url, change, ttl_ms):
    """Apply `change` to the document exactly once, while holding the lock."""
    import time

    write_if_owner = """
        if redis.call('GET', KEYS[1]) ~= ARGV[1] then
            return 0
        end
        redis.call('SET', KEYS[2], ARGV[2])
        redis.call('DEL', KEYS[1])
        return 1
    """
    store = redis.Redis.from_url(store_url, decode_responses=True)
    began = time.monotonic()
    while True:
        owner = str(uuid.uuid4())
        while not store.set("lock", owner, nx=True, px=ttl_ms):
            if time.monotonic() - began > 30:
                raise TimeoutError("lock")
            time.sleep(0.01)
        document = store.get("document") or ""
        new_document = change(document)
        if store.eval(write_if_owner, 2, "lock", "document", owner, new_document):
            return
