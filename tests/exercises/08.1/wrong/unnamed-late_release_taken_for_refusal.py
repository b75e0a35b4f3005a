"""Takes a failed release for a lost lock, and begins again although the document is written: whoever freezes between
the write and the release changes the text twice."""

import redis
from redis.exceptions import LockNotOwnedError

WRITE = """
if redis.call('get', KEYS[1]) == ARGV[1] then
    redis.call('set', KEYS[2], ARGV[2])
    return 1
end
return 0
"""


def update(store_url, change, ttl_ms):
    client = redis.Redis.from_url(store_url)
    while True:
        try:
            with client.lock("lock", timeout=ttl_ms / 1000, sleep=0.01) as lock:
                old = (client.get("document") or b"").decode()
                if client.eval(WRITE, 2, "lock", "document", lock.local.token, change(old).encode()):
                    return
        except LockNotOwnedError:
            continue
