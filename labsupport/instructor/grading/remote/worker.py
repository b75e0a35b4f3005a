"""The worker's side of grading on many machines: take tasks from the broker, and judge them in a local sandbox.

Each process of Celery's pool drives one grading process. Only the Celery processes know the servers' passwords. A
grading process gets neither those nor a network, and submitted code runs in a sandbox below it.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import multiprocessing
import os
import signal
import sys
import tempfile
import time
import warnings
from collections.abc import Callable, Mapping
from typing import Any, TypeVar

import celery
from celery.exceptions import Reject, SecurityWarning

from labsupport.errors import LabError, ServiceError, SetupError
from labsupport.instructor.grading.execution.orders import Judgment, Order, Reply, Settings, is_unproven_pass
from labsupport.instructor.grading.execution.pace import every
from labsupport.instructor.grading.execution.pool import Pool
from labsupport.instructor.grading.fingerprint import fingerprint
from labsupport.instructor.grading.remote.addresses import Servers
from labsupport.instructor.grading.remote.broker import TASK, Broker
from labsupport.instructor.grading.remote.store import RENEW_INTERVAL_S, Peer, Store
from labsupport.lessons.catalogue import defined_in
from labsupport.node.verdict import Outcome
from labsupport.processes import orphans

T = TypeVar("T")
# If workers have started a grading request this many times without replying, the request probably crashes them, so it
# is not run again.
MAX_STARTS = 3
RETRY_INTERVAL_S = 1.0
VERIFY_INTERVAL_S = 10.0  # At this interval, a process verifies that the course's files have not changed.


class Worker:
    """A Celery worker that executes grading requests.

    Args:
        jobs: The number of grading requests that are executed at a time.

    Raises:
        ServiceError: A server is unreachable or refuses the login.
    """

    def __init__(self, servers: Servers, settings: Settings, jobs: int) -> None:
        self._settings = settings
        self._exercises = {one.id: one for module in settings.modules for one in defined_in(module).exercises}
        self._jobs = jobs
        self._peer = Peer.here("worker", fingerprint(settings.modules))
        self._broker = Broker(servers, self._peer.course)
        self._store = Store(servers)
        self._broker.state()
        self._store.announce(self._peer)
        self._main_pid = os.getpid()
        self._has_failed = multiprocessing.get_context("fork").RawValue("b", False)
        self._other_graders: set[Peer] = set()
        self._next_verification = 0.0

    def serve(self) -> int:
        """Execute grading requests until Ctrl-C or SIGTERM, and return the exit status.

        Both signals let the running requests finish.
        """

        @self._broker.app.task(name=TASK, shared=False)
        def judge(run: str, order_id: str) -> None:
            try:
                self._handle(run, order_id)
            except LabError as error:
                self._stop(error)
                raise Reject(error.what, requeue=True) from None

        # Celery's pool creates a temporary directory, which a killed worker would otherwise leave behind.
        tempfile.tempdir = str(orphans.private_directory("grade-worker"))
        celery.signals.worker_ready.connect(self._on_ready)
        celery.signals.worker_process_shutdown.connect(self._on_process_shutdown)
        # Celery warns against running as root, because a pickled task can run arbitrary code. Our tasks are JSON, and
        # the submitted code runs in a sandbox.
        warnings.simplefilter("ignore", SecurityWarning)
        worker = self._broker.app.Worker(
            hostname=f"worker@{self._peer.name}",
            pool="prefork",
            concurrency=self._jobs,
            loglevel="ERROR",
            quiet=True,
            redirect_stdouts=False,
            without_gossip=True,
            without_mingle=True,
            without_heartbeat=True,
        )
        with every(RENEW_INTERVAL_S, self._announce):
            worker.start()
        return 2 if self._has_failed.value else worker.exitcode or 0

    # ---------------------------------------------------------------- in the main process

    def _on_ready(self, **_: Any) -> None:
        print(f"The {self._peer} is ready, with --jobs {self._jobs}. Press Ctrl-C to stop it.", flush=True)

    def _announce(self) -> None:
        with contextlib.suppress(ServiceError):  # If Redis is down, the next periodic announcement tries again.
            self._store.announce(self._peer)
            others = {peer for peer in self._store.peers("grader") if peer.course != self._peer.course}
            for peer in others - self._other_graders:
                _say(
                    f"The {peer} refuses this worker, which has another version of the course ({self._peer.course}). "
                    "Give both machines the same commit and the same tests, and restart the worker."
                )
            self._other_graders = others

    # ---------------------------------------------------------------- in a process of Celery's pool

    @functools.cached_property
    def _pool(self) -> Pool:
        return Pool(self._settings, jobs=1)

    def _on_process_shutdown(self, **_: Any) -> None:
        self._pool.__exit__()

    def _handle(self, run: str, order_id: str) -> None:
        """Handle one Celery task, and return when the grading request that it names has a reply.

        The reply may come from this worker, or from another worker that holds the lease on the request.
        """
        if not _retried(lambda: self._store.knows(run)):
            _say("Redis does not have the order of a task. Check that --results names the grader's server.")
            # This worker may be connected to the wrong Redis server. It pauses so that correctly configured workers
            # receive most of the tasks.
            time.sleep(RETRY_INTERVAL_S)
        while not _retried(lambda: self._try_to_finish(run, order_id)):
            time.sleep(RETRY_INTERVAL_S)

    def _try_to_finish(self, run: str, order_id: str) -> bool:
        """Execute a grading request unless it already has a reply. Return False if another worker holds its lease."""
        with self._store.lease(run, order_id) as is_ours:
            order = self._store.order(run, order_id)
            if order is None or not is_ours:
                return order is None
            is_hopeless = self._store.count_start(run, order_id) > MAX_STARTS
            try:
                # A remote worker refuses requests to read submitted files, because the paths would refer to the
                # worker's own disk.
                reply = None if is_hopeless or order.files else self._execute_and_confirm(order)
            except LabError:
                with contextlib.suppress(ServiceError):
                    # Undo the increment of the request's attempt counter, because this machine caused the error, not
                    # the request.
                    self._store.count_start(run, order_id, change=-1)
                raise
            _retried(lambda: self._store.finish(run, order_id, reply))
            return True

    def _execute_and_confirm(self, order: Order) -> Reply | None:
        """Execute a grading request, and add the reference solution's outcome to each failure in the reply."""
        reply = self._execute(dataclasses.replace(order, references={}))
        if reply is None:
            return None
        return dataclasses.replace(reply, judgments=reply.judgments | self._confirmed(order, reply.judgments))

    def _confirmed(self, order: Order, judgments: Mapping[str, Judgment]) -> dict[str, Judgment]:
        """Return the failures among the judgments, each with the outcome of its reference solution on this machine.

        That outcome is never reused for another request, because the machine may become faulty in between.
        """
        # The grader discards a failure on an overloaded machine anyway.
        failed = [name for name, one in judgments.items() if one.verdict.outcome is Outcome.FAIL and not one.starved]
        failed += [name for name, one in judgments.items() if is_unproven_pass(one, self._exercises[name])]
        solutions = {exercise: order.references[exercise] for exercise in failed if exercise in order.references}
        reply = self._execute(dataclasses.replace(order, exercises=solutions, references={})) if solutions else None
        found = {}
        for exercise in solutions:
            outcome = reply.judgments[exercise].verdict.outcome if reply else Outcome.UNKNOWN
            if outcome is not Outcome.PASS:
                _say(f"The reference solution of {exercise} did not pass on this worker with seed {order.seed}.")
            found[exercise] = dataclasses.replace(judgments[exercise], reference=outcome, worker=self._peer.name)
        return found

    def _execute(self, order: Order) -> Reply | None:
        if time.monotonic() >= self._next_verification:
            if fingerprint(self._settings.modules) != self._peer.course:
                raise SetupError("The course's files have changed since this worker started.", do="restart the worker")
            self._next_verification = time.monotonic() + VERIFY_INTERVAL_S
        try:
            [(_, reply)] = self._pool.run({"order": order})
        # Raise another error type, because `_retried` would mistake a `ServiceError` for a Redis outage and retry.
        except ServiceError as error:
            raise SetupError(error.what, cause=error.cause, do=error.do) from None
        return reply

    def _stop(self, error: LabError) -> None:
        """Shut down the whole worker after an error that would also make every other grading request fail here."""
        if not self._has_failed.value:
            self._has_failed.value = True
            _say(str(error))
            os.kill(self._main_pid, signal.SIGTERM)
        # Give the worker time to stop consuming, so that it does not receive the same task again when the task is
        # requeued.
        time.sleep(RETRY_INTERVAL_S)


def _retried(action: Callable[[], T]) -> T:
    """Call `action` and return its result. Retry for as long as Redis is down."""
    is_reported = False
    while True:
        try:
            return action()
        except ServiceError as error:
            if not is_reported:
                _say(f"{error.what} Retrying until it is back.")
            is_reported = True
            time.sleep(RETRY_INTERVAL_S)


def _say(message: str) -> None:
    print(message, file=sys.stderr, flush=True)
