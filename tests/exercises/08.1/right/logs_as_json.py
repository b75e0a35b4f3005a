"""Logs in JSON, with an encoder that recognizes the current time by its class."""

import json
import time
import uuid
from datetime import datetime

import redis


def encode(value):
    if isinstance(value, datetime):
        return value.isoformat()
    raise TypeError(f"cannot encode {type(value)}")


def log(event):
    print(json.dumps({"at": datetime.now(), "event": event}, default=encode))


def update(store_url, change, ttl_ms):
    """Apply `change` to the document exactly once, while holding the lock."""
    write_if_owner = """
        if redis.call('GET', KEYS[1]) ~= ARGV[1] then
            return 0
        end
        redis.call('SET', KEYS[2], ARGV[2])
        redis.call('DEL', KEYS[1])
        return 1
    """
    store = redis.Redis.from_url(store_url, decode_responses=True)
    while True:
        owner = str(uuid.uuid4())
        while not store.set("lock", owner, nx=True, px=ttl_ms):
            time.sleep(0.01)
        log("locked")
        document = store.get("document") or ""
        new_document = change(document)
        if store.eval(write_if_owner, 2, "lock", "document", owner, new_document):
            return
