"""Inspect the Redis keys in which a learner's consumer records each job's amount and the total of all amounts."""

from __future__ import annotations

import contextlib
import functools
import time
from collections.abc import Iterator, Sequence
from typing import Any

import redis
import redis.utils

from labsupport.checks.consumer import Job, Store
from labsupport.checks.consumer.base import ALMOST_AN_HOUR_S, MAX_CHECK_S
from labsupport.checks.run import Run
from labsupport.observe.wiretap import WireEvent
from labsupport.services import Redis

HANDSHAKE = ("HELLO", "AUTH", "CLIENT", "SELECT")
NO_EXPIRY = -1  # TTL returns this for a key that exists and never expires.


def preload_client() -> None:
    """Let the client look up its version once. Otherwise, it searches the installed packages for each connection."""
    redis.utils.get_lib_version = functools.cache(redis.utils.get_lib_version)
    redis.Connection()


def _locks(events: Sequence[WireEvent]) -> set[str]:
    """Return the keys that were set outside a transaction or a script, which cannot be a safe record of a job."""
    keys: set[str] = set()
    in_transaction: dict[str, bool] = {}
    for event in events:
        if event.kind != "command":
            continue
        if event.name in ("MULTI", "EXEC", "DISCARD"):
            in_transaction[event.who] = event.name == "MULTI"
        elif event.name in ("SET", "SETNX", "SETEX", "PSETEX") and not in_transaction.get(event.who):
            keys.update(event.words[1:2])
    return keys


class Ledger(Store):
    """A ledger in Redis: a hash that maps each job's name to its amount, and the key `total` for the sum.

    `Job.marks` must hold the job's name and its amount.

    Attributes:
        entries: The name of the hash.
        client: The check's own Redis client, which bypasses the wiretap.
        url: The URL for the learner's code. It belongs to a restricted account that cannot reconfigure the server.
        inputs: The names of further keys that the check itself has written.
    """

    def __init__(self, server: Redis, entries: str) -> None:
        self.entries = entries
        self.client: Any = redis.Redis.from_url(server.url, decode_responses=True, encoding_errors="backslashreplace")
        self.url = server.account()
        self.inputs: set[str] = set()

    @classmethod
    @contextlib.contextmanager
    def of(cls, run: Run, entries: str) -> Iterator[Ledger]:
        """Yield an empty ledger on a Redis server that is reserved for this check."""
        with run.lend(Redis) as server:
            yield cls(server, entries)

    def set_full(self, is_full: bool) -> None:
        """Make Redis reject all writes for lack of memory, or accept them again."""
        self.client.config_set("maxmemory", 1 if is_full else 0)

    def version(self) -> int:
        return self.client.info("persistence")["rdb_changes_since_last_save"]

    def has(self, job: Job) -> bool:
        return bool(self.client.hexists(self.entries, job.marks[0]))

    def lacks_any(self, jobs: Sequence[Job]) -> bool:
        return not set(self.client.hkeys(self.entries)).issuperset(map(str, jobs))

    def has_too_little(self, jobs: Sequence[Job]) -> bool:
        return self.lacks_any(jobs) or self.fault(jobs).startswith("total is too small")

    def adds_atomically(self, events: Sequence[WireEvent]) -> bool:
        return any(event.concerns(["INCRBY", "incrby"]) for event in events)

    def may_forget(self) -> bool:
        # Keys with a time to live do not count, because `expire_keys` tests them.
        return any(self.client.ttl(key) == NO_EXPIRY for key in self._own_keys())

    def is_fault_point(self, event: WireEvent, earlier: Sequence[WireEvent]) -> bool:
        """Leave out a connection's handshake, and the commands that a transaction only queues."""
        names = [one.name for one in earlier if (one.who, one.kind) == (event.who, event.kind)]
        brackets = [name for name in names if name in ("MULTI", "EXEC", "DISCARD")]
        return event.name not in HANDSHAKE and brackets[-1:] != ["MULTI"]

    def expire_keys(self, events: Sequence[WireEvent]) -> bool:
        keys = self._own_keys()
        locks = _locks(events)
        ttls = {key: self.client.ttl(key) for key in (*keys, self.entries, "total")}
        expiring = [key for key, ttl in ttls.items() if ttl > 0 and (ttl < ALMOST_AN_HOUR_S or key in locks)]
        for key in keys:
            if self.client.type(key) == "zset":
                self._age(key)
        return bool(expiring and self.client.delete(*expiring))

    def _age(self, key: str) -> None:
        """Move the scores of a sorted set back by an hour, if they are recent times in seconds or milliseconds."""
        for per_s in (1, 1000):
            now = time.time() * per_s
            recent = self.client.zrangebyscore(
                key, now - MAX_CHECK_S * per_s, now + MAX_CHECK_S * per_s, withscores=True
            )
            if recent:
                self.client.zadd(key, {member: score - ALMOST_AN_HOUR_S * per_s for member, score in recent})

    def _own_keys(self) -> list[str]:
        """Return the keys that the learner's code keeps beside the ledger. Celery's task results are not among them."""
        known = {self.entries, "total", *self.inputs}
        return [key for key in self.client.scan_iter(count=1000) if key not in known and not key.startswith("celery-")]

    def facts(self, job_name: str) -> list[str]:
        entry = self.client.hget(self.entries, job_name)
        total = self.client.get("total")
        return [f"ledger: {self.entries}[{job_name}] is {entry or 'missing'}, total is {total or 'missing'}"]

    def fault(self, jobs: Sequence[Job]) -> str:
        try:
            recorded = {name: int(value) for name, value in self.client.hgetall(self.entries).items()}
            excess = int(self.client.get("total") or 0) - sum(recorded.values())
        except (redis.ResponseError, ValueError) as error:
            return f"the ledger cannot be read ({error})"
        amounts = {str(job): int(job.marks[1]) for job in jobs}
        for name in sorted({*recorded, *amounts}):
            actual = recorded.get(name, "nothing")
            expected = amounts.get(name, "nothing")
            if actual != expected:
                return f"{self.entries} holds {actual} for {name}, but it should hold {expected}"
        if not excess:
            return ""
        fault = f"total is too {'large' if excess > 0 else 'small'} by {abs(excess)}"
        for name, amount in amounts.items():
            if amount == abs(excess):
                return f"{fault}, which is the amount of {name}"
        return fault
