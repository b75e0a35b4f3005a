"""Writes the machine's name into the lock. Breaks 'If it has lost the lock meanwhile, it changes nothing' when
the next holder runs on the same machine: its lock looks like one's own."""

import socket
import time

import redis

WRITE = """
if redis.call('get', KEYS[1]) ~= ARGV[1] then return 0 end
redis.call('set', KEYS[2], ARGV[2])
redis.call('del', KEYS[1])
return 1
"""


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url, decode_responses=True)
    while True:
        me = socket.gethostname()
        while not store.set("lock", me, nx=True, px=ttl_ms):
            time.sleep(0.01)
        new = change(store.get("document") or "")
        if store.eval(WRITE, 2, "lock", "document", me, new):
            return
