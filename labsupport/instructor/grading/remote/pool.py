"""The grader's side of grading on many machines: send grading requests to the workers, and collect their replies."""

from __future__ import annotations

import contextlib
import hashlib
import secrets
import sys
import time
from collections.abc import Iterator, Mapping

from labsupport.errors import ServiceError, SetupError
from labsupport.instructor.grading.execution.orders import Key, Order, Reply
from labsupport.instructor.grading.journal import REMOTE_RUN, Journal
from labsupport.instructor.grading.remote.addresses import Servers
from labsupport.instructor.grading.remote.broker import Broker
from labsupport.instructor.grading.remote.store import Peer, Store
from labsupport.submissions import records

POLL_INTERVAL_S = 1.0
AUDIT_INTERVAL_S = 5.0  # The grader checks for lost tasks and for connected workers at this interval.
FIRST_WORKER_S = 15.0  # The grader waits this long for the first worker to connect.
OUTAGE_S = 300.0  # The grader waits this long for a server or the workers to recover.
RESUME = "then run the same command again, which resumes the grading"


class RemotePool(contextlib.AbstractContextManager["RemotePool"]):
    """Executes grading requests on the remote workers that are connected to a broker.

    Leaving the context without an exception ends the run. Otherwise the workers continue, and the next grader for the
    same results folder collects their replies.

    Args:
        course: The fingerprint that the workers must have.
        journal: Stores the name of this grading run until the run has ended, so that it can be resumed.
        resume: Whether to use the replies of an unfinished run.

    Raises:
        ServiceError: A server is unreachable or refuses the login.
    """

    def __init__(self, servers: Servers, course: str, journal: Journal, resume: bool = True) -> None:
        self._servers = servers
        self._peer = Peer.here("grader", course)
        self._journal = journal
        self._broker = Broker(servers, course)
        self._store = Store(servers)
        self._broker.state()
        self._store.announce(self._peer)
        unfinished = journal.get(REMOTE_RUN, str) or ""
        if unfinished and not resume:
            self._store.forget(unfinished)
        self._run = unfinished if resume else ""
        self._refused: set[Peer] = set()
        self._worker_deadline = 0.0
        self._has_seen_worker = False

    def run(self, orders: Mapping[Key, Order]) -> Iterator[tuple[Key, Reply | None]]:
        """Send the grading requests to the workers, and yield each request's key and reply as the reply arrives.

        The reply is None if the request crashed its grading process.

        Raises:
            ServiceError: A server has been down for too long, or there is no worker.
            SetupError: All workers have another version of the course.
        """
        if orders and not self._run:
            self._run = secrets.token_hex(8)
            self._journal.put(REMOTE_RUN, self._run)
        keys = {self._id(key, order): key for key, order in orders.items()}
        waiting = {order_id: orders[key] for order_id, key in keys.items()}
        self._worker_deadline = max(self._worker_deadline, time.monotonic() + FIRST_WORKER_S)
        next_audit = 0.0
        down_since = None
        workers = 0
        unclaimed: set[str] = set()
        while waiting:
            try:
                if time.monotonic() >= next_audit:
                    pending, finished = self._store.ids(self._run)
                    for order_id in finished & waiting.keys():
                        yield from self._collect(order_id, waiting, keys)
                    workers, unclaimed = self._send_missing(waiting, pending, unclaimed)
                    next_audit = time.monotonic() + AUDIT_INTERVAL_S
                    down_since = None
                elif (finished_id := self._store.next_finished(self._run, POLL_INTERVAL_S)) in waiting:
                    yield from self._collect(finished_id, waiting, keys)
            except ServiceError as error:
                down_since = self._wait_out(error, down_since)
                next_audit = 0.0
                continue
            if waiting and not workers and time.monotonic() > self._worker_deadline:
                raise self._no_worker()

    def __exit__(self, error_type: type[BaseException] | None, *_: object) -> None:
        if error_type is None and self._run:
            self._journal.put(REMOTE_RUN, "")
            # If Redis is down, the keys of this grading run expire on their own.
            with contextlib.suppress(ServiceError):
                self._store.forget(self._run)
        self._store.close()
        self._broker.app.close()

    def _id(self, key: object, order: Order) -> str:
        """Return a deterministic ID for a grading request, so that a restarted grader gives it the same ID."""
        return hashlib.sha256(records.dumps([self._peer.course, key, order]).encode()).hexdigest()[:32]

    def _collect(
        self, order_id: str, waiting: dict[str, Order], keys: Mapping[str, Key]
    ) -> Iterator[tuple[Key, Reply | None]]:
        try:
            reply = self._store.reply(self._run, order_id)
        except KeyError:
            return  # Redis has lost the reply, so the next check for lost tasks sends the request again.
        del waiting[order_id]
        self._worker_deadline = time.monotonic() + OUTAGE_S
        yield keys[order_id], reply

    def _send_missing(
        self, waiting: Mapping[str, Order], pending: set[str], suspects: set[str]
    ) -> tuple[int, set[str]]:
        """Send the grading requests that are missing from Redis, and resend the tasks that RabbitMQ has lost.

        A task is lost if the queue is empty and no worker holds its lease. That is also true for a moment after its
        delivery, so a task is sent again only if it is in `suspects`, the tasks that looked lost in the previous call.

        Returns:
            The number of workers, and the `suspects` for the next call.
        """
        self._store.announce(self._peer)
        self._look_at_workers()
        queue = self._broker.state()
        if queue.workers:
            self._worker_deadline = time.monotonic() + OUTAGE_S
        new = {order_id: order for order_id, order in waiting.items() if order_id not in pending}
        unclaimed = set() if queue.ready else set(self._store.without_lease(self._run, pending & waiting.keys()))
        if tasks := [*new, *(unclaimed & suspects)]:
            self._store.add(self._run, new)
            self._broker.send(self._run, tasks)
        return queue.workers, unclaimed - suspects

    def _look_at_workers(self) -> None:
        """Warn about workers that have another version of the course.

        When the first worker with the right version is seen, wait longer for it, because it may be reconnecting.
        """
        peers = set(self._store.peers("worker"))
        refused = {peer for peer in peers if peer.course != self._peer.course}
        if peers - refused and not self._has_seen_worker:
            self._has_seen_worker = True
            self._worker_deadline = time.monotonic() + OUTAGE_S
        for peer in refused - self._refused:
            print(f"Warning: {peer} gets no tasks, because this is course {self._peer.course}.", file=sys.stderr)
        self._refused = refused

    def _wait_out(self, error: ServiceError, down_since: float | None) -> float:
        """Pause before retrying an unreachable server, and return the time at which its outage began.

        Raise `error` instead if the outage has lasted longer than `OUTAGE_S`.
        """
        if down_since is None:
            down_since = time.monotonic()
            print(f"{error.what} Retrying for {OUTAGE_S:g} seconds.", file=sys.stderr)
        if time.monotonic() - down_since > OUTAGE_S:
            raise ServiceError(error.what, cause=error.cause, do=f"{error.do}; {RESUME}")
        time.sleep(POLL_INTERVAL_S)
        self._worker_deadline = time.monotonic() + OUTAGE_S  # The workers need time to reconnect too.
        return down_since

    def _no_worker(self) -> Exception:
        if self._refused:
            return SetupError(
                f"The workers have another version of the course: {', '.join(sorted(map(str, self._refused)))}.",
                cause=f"labsupport/, lessons/idl/, pyproject.toml or your tests differ from those of the {self._peer}",
                do=f"give all machines the same commit and the same tests, and restart the workers; {RESUME}",
            )
        return ServiceError(
            f"No grading worker is connected to {self._servers.broker}.",
            do=f"start workers with python3 -m labsupport grade-worker --broker URL; {RESUME}",
        )
