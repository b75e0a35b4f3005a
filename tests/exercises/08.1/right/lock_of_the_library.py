"""Takes the lock with redis-py's own `Lock`, and writes with a script that compares the lock's token; whoever comes
too late does not release anything."""

import contextlib

import redis
from redis.exceptions import LockError

WRITE = """
if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
redis.call('SET', KEYS[2], ARGV[2])
return 1
"""


def update(store_url, change, ttl_ms):
    store = redis.Redis.from_url(store_url)
    write = store.register_script(WRITE)
    written = False
    while not written:
        lock = store.lock("lock", timeout=ttl_ms / 1000, sleep=0.01, thread_local=False)
        lock.acquire()
        old = (store.get("document") or b"").decode()
        written = write(keys=["lock", "document"], args=[lock.local.token, change(old)])
        with contextlib.suppress(LockError):
            lock.release()  # compares the token as well
