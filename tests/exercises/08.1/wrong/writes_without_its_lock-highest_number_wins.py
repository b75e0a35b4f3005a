"""Each lock has a number, and the store refuses a number below the last one that wrote. Ann wakes up after Bob has read
and before he writes: her write is let in, and he overwrites it."""

import time
import uuid

import redis

WRITE = """
if tonumber(redis.call('get', KEYS[1]) or '0') > tonumber(ARGV[1]) then
    return 0
end
redis.call('set', KEYS[1], ARGV[1])
redis.call('set', KEYS[2], ARGV[2])
return 1
"""
RELEASE = """
if redis.call('get', KEYS[1]) == ARGV[1] then
    return redis.call('del', KEYS[1])
end
return 0
"""


def update(store_url, change, ttl_ms):
    client = redis.Redis.from_url(store_url, decode_responses=True)
    written = False
    while not written:
        token = str(uuid.uuid4())
        while not client.set("lock", token, nx=True, px=ttl_ms):
            time.sleep(0.01)
        fence = client.incr("fence")
        new = change(client.get("document") or "")
        written = client.eval(WRITE, 2, "last-fence", "document", fence, new)
        client.eval(RELEASE, 1, "lock", token)
