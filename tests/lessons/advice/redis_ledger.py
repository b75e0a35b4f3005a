"""A ledger that follows all of the course's advice on Redis at once."""

import random
import time
import uuid

import redis

from tests.support.waiting import LIMIT_S

SERVER_SETTINGS = {
    "appendonly": "yes",
    "appendfsync": "always",
    "maxmemory": "64mb",
    "maxmemory-policy": "noeviction",
    "min-replicas-to-write": 1,
}
REPLICAS = 2
LOCK_TTL_MS = 2000
WAIT_TIMEOUT_MS = 1000  # This is below the client's default `socket_timeout`.

# KEYS are the lock, the document and the hash of applied IDs. ARGV are the owner, the new document and the change's ID.
WRITE_ONCE_IF_OWNER = """
if redis.call('GET', KEYS[1]) ~= ARGV[1] then
    return 0
end
if redis.call('HEXISTS', KEYS[3], ARGV[3]) == 0 then
    redis.call('SET', KEYS[2], ARGV[2])
end
-- A retry stores the ID again, so that WAIT has a write to confirm.
redis.call('HSET', KEYS[3], ARGV[3], 1)
redis.call('DEL', KEYS[1])
return 1
"""


class Ledger:
    """Change a document under a lock, once for each ID."""

    def __init__(self, primary):
        self.primary = primary
        self.failures = []

    def update(self, change_id, change):
        """Return once all replicas have the change. Raise TimeoutError if its outcome is unknown at the deadline."""
        deadline = time.monotonic() + 3 * LIMIT_S
        backoff_s = 0.05
        while failure := self.attempt(change_id, change):
            self.failures.append(failure)
            if time.monotonic() > deadline:
                raise TimeoutError(f"the outcome of {change_id} is unknown: {failure}")
            time.sleep(random.uniform(0, backoff_s))
            backoff_s = min(2 * backoff_s, 0.5)

    def attempt(self, change_id, change):
        """Try the change once. Return why it is not confirmed, or None if it is."""
        owner = str(uuid.uuid4())
        try:
            if not self.primary.set("lock", owner, nx=True, px=LOCK_TTL_MS):
                return "the lock is taken"
            document = change(self.primary.get("document") or "")
            pipeline = self.primary.pipeline(transaction=False)
            pipeline.eval(WRITE_ONCE_IF_OWNER, 3, "lock", "document", "applied", owner, document, change_id)
            pipeline.wait(REPLICAS, WAIT_TIMEOUT_MS)
            is_owner, confirmations = pipeline.execute()
        except redis.RedisError as error:
            return f"{type(error).__name__}: {error}"
        if not is_owner:
            return "the lock has expired"
        return "too few replicas" if confirmations < REPLICAS else None
