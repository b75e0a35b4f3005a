"""Store grading requests, leases and replies in Redis, and let graders and workers discover each other there.

A grading request is called an *order* here. One *run* is the work for one results folder, from its first order until
all its verdicts are in the journal. The keys of a run start with ``labsupport:grading:RUN:``:

    known       exists if a grader has used this server for the run
    orders      a hash of the orders that have no reply yet, by ID
    replies     a hash of the first reply to each order
    finished    a list of the IDs whose replies the grader has not noticed yet
    starts      a hash that counts how often a worker has started each order
    lease:ID    exists while a worker judges the order, and expires soon after that worker crashes
"""

from __future__ import annotations

import contextlib
import dataclasses
import os
import socket
from collections.abc import Collection, Iterator, Mapping
from typing import Any

import redis

from labsupport import formats
from labsupport.errors import ServiceError, SetupError
from labsupport.instructor.grading.execution.orders import Order, Reply
from labsupport.instructor.grading.execution.pace import every
from labsupport.instructor.grading.remote.addresses import STORE_FORM, Servers
from labsupport.submissions import records

PREFIX = "labsupport:grading"
# Grading data expires after this long, so an interrupted grader has a week to resume and collect the workers' replies.
RETENTION_S = 7 * 24 * 3600
TIMEOUT_S = 30.0
# A worker's lease on a grading request expires after this long without a renewal. If a live worker misses a renewal,
# the request may be judged twice, but only one reply is kept.
LEASE_S = 10
RENEW_INTERVAL_S = 2.0
CRASHED = b"null"  # This is stored as the reply to a grading request that crashed its grading process.
# This Lua script removes a pending grading request and stores its reply. Redis runs a script atomically, so if two
# workers finish the same request, only the first reply is stored.
FINISH = """
if redis.call('HDEL', KEYS[1], ARGV[1]) == 1 then
    redis.call('HSET', KEYS[2], ARGV[1], ARGV[2])
    redis.call('RPUSH', KEYS[3], ARGV[1])
    redis.call('EXPIRE', KEYS[2], ARGV[3])
    redis.call('EXPIRE', KEYS[3], ARGV[3])
end
"""


@dataclasses.dataclass(frozen=True)
class Peer:
    """A running grader or worker.

    Attributes:
        role: "grader" or "worker".
        name: Its host and process ID.
        version, course: Its release, and the fingerprint of its files.
    """

    role: str
    name: str
    version: str
    course: str

    @classmethod
    def here(cls, role: str, course: str) -> Peer:
        """Return the `Peer` that describes this process."""
        return cls(role, f"{socket.gethostname()}-{os.getpid()}", formats.VERSION, course)

    def __str__(self) -> str:
        return f"{self.role} {self.name} (labsupport {self.version}, course {self.course})"


class Store:
    """A client for the Redis server that holds the grading requests and their replies.

    Its methods raise `ServiceError` if the server fails, and all of them can be retried.
    """

    def __init__(self, servers: Servers) -> None:
        self._address = servers.store
        tls = {"ssl_ca_certs": servers.tls_ca, "ssl_cert_reqs": "required", "ssl_check_hostname": True}
        try:
            self._redis: Any = redis.Redis.from_url(
                servers.store.url,
                socket_connect_timeout=TIMEOUT_S,
                socket_timeout=TIMEOUT_S,
                **(tls if servers.store.uses_tls else {}),
            )
        except ValueError as error:
            raise SetupError(f"The URL of --results is not understood: {error}", do=f"write {STORE_FORM}") from None

    def close(self) -> None:
        """Close the connections."""
        self._redis.close()

    def announce(self, peer: Peer) -> None:
        """Register a grader or a worker in Redis, so that the others can see it for the next `LEASE_S` seconds."""
        with self._explained():
            self._redis.set(_key("peer", peer.name), records.dumps(peer), ex=LEASE_S)

    def peers(self, role: str) -> list[Peer]:
        """Return the graders or the workers that have announced themselves recently."""
        with self._explained():
            keys = sorted(set(self._redis.scan_iter(_key("peer", "*"), count=1000)))
            found = [records.loads(Peer, text) for text in (self._redis.mget(keys) if keys else ()) if text]
        return [peer for peer in found if peer.role == role]

    # ---------------------------------------------------------------- the grader's side

    def add(self, run: str, orders: Mapping[str, Order]) -> None:
        """Store grading requests in Redis under their IDs, for the workers to read."""
        with self._explained():
            self._redis.set(_key(run, "known"), "", ex=RETENTION_S)
            for order_id, order in orders.items():
                with self._redis.pipeline() as transaction:
                    transaction.hset(_key(run, "orders"), order_id, records.dumps(order))
                    transaction.expire(_key(run, "orders"), RETENTION_S)
                    transaction.execute()

    def ids(self, run: str) -> tuple[set[str], set[str]]:
        """Return the IDs of the pending grading requests and the IDs of the finished ones, read in one transaction."""
        with self._explained(), self._redis.pipeline() as transaction:
            pending, finished = transaction.hkeys(_key(run, "orders")).hkeys(_key(run, "replies")).execute()
        return {key.decode() for key in pending}, {key.decode() for key in finished}

    def next_finished(self, run: str, timeout_s: float) -> str | None:
        """Wait for a worker to finish a grading request, and return the request's ID. Return None on timeout."""
        with self._explained():
            popped = self._redis.blpop([_key(run, "finished")], timeout_s)
        return popped[1].decode() if popped else None

    def reply(self, run: str, order_id: str) -> Reply | None:
        """Return the reply to a grading request, or None if the request crashed its grading process.

        Raises:
            KeyError: The server has lost the reply.
        """
        with self._explained():
            text = self._redis.hget(_key(run, "replies"), order_id)
        if text is None:
            raise KeyError(order_id)
        return None if text == CRASHED else records.loads(Reply, text)

    def without_lease(self, run: str, order_ids: Collection[str]) -> list[str]:
        """Return the IDs in `order_ids` of the grading requests on which no worker holds a lease."""
        with self._explained():
            leases = self._redis.mget([_key(run, "lease", order_id) for order_id in order_ids]) if order_ids else []
        return [order_id for order_id, lease in zip(order_ids, leases, strict=True) if lease is None]

    def forget(self, run: str) -> None:
        """Delete a grading run's data from Redis, including the learners' code and the verdicts."""
        with self._explained():
            self._redis.delete(*(_key(run, name) for name in ("orders", "replies", "finished", "starts")))

    # ---------------------------------------------------------------- the worker's side

    def knows(self, run: str) -> bool:
        """Return whether a grader has used this Redis server for the grading run named `run`."""
        with self._explained():
            return bool(self._redis.exists(_key(run, "known")))

    def order(self, run: str, order_id: str) -> Order | None:
        """Return the grading request with this ID, or None if it is no longer waiting for a reply."""
        with self._explained():
            text = self._redis.hget(_key(run, "orders"), order_id)
        return None if text is None else records.loads(Order, text)

    @contextlib.contextmanager
    def lease(self, run: str, order_id: str) -> Iterator[bool]:
        """Try to acquire the lease on a grading request, and yield whether that succeeded.

        An acquired lease is renewed until the `with` block ends.
        """
        lock = self._redis.lock(_key(run, "lease", order_id), timeout=LEASE_S, thread_local=False)

        def renew() -> None:
            with contextlib.suppress(redis.RedisError):
                lock.reacquire()

        with self._explained():
            is_taken = lock.acquire(blocking=False)
        if not is_taken:
            yield False
            return
        try:
            with every(RENEW_INTERVAL_S, renew):
                yield True
        finally:
            with contextlib.suppress(redis.RedisError):
                lock.release()

    def count_start(self, run: str, order_id: str, change: int = 1) -> int:
        """Add `change` to the number of times that workers have started a grading request, and return the new count."""
        with self._explained(), self._redis.pipeline() as transaction:
            transaction.hincrby(_key(run, "starts"), order_id, change).expire(_key(run, "starts"), RETENTION_S)
            return transaction.execute()[0]

    def finish(self, run: str, order_id: str, reply: Reply | None) -> None:
        """Store the reply to a grading request, unless the request already has one."""
        keys = [_key(run, name) for name in ("orders", "replies", "finished")]
        with self._explained():
            self._redis.eval(FINISH, len(keys), *keys, order_id, records.dumps(reply), RETENTION_S)

    @contextlib.contextmanager
    def _explained(self) -> Iterator[None]:
        try:
            yield
        except redis.RedisError as error:
            raise ServiceError(
                f"The connection to the result store at {self._address} failed.",
                cause=str(error),
                do="check that Redis is running, and check --results, the password and --tls-ca",
            ) from None


def _key(*parts: str) -> str:
    return ":".join([PREFIX, *parts])
