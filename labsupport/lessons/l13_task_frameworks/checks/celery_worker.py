"""Run a Celery worker for the learner's application, in a child process of check 13.1.

A forked pool process inherits the application. On macOS, Celery spawns its pool instead, and sends each process a
pickle of the application. That pickle normally has the settings but no tasks, because Celery expects to import them.
A notebook cannot be imported, so here the pickle is an instruction to load the answer and build the application again.
"""

from __future__ import annotations

import sys
import threading
import warnings
from collections.abc import Callable
from importlib.machinery import ModuleSpec
from typing import Any

from labsupport.observe.child import own_work
from labsupport.observe.child.main import pass_breakpoints
from labsupport.processes import platforms

POOL_START_TIMEOUT_S = 600  # The check stops waiting first, and then reports a busy machine.
POOL_POLL_S = 0.03


def run_celery(given: Any, tell: Callable[..., None], rabbit_url: str, store_url: str, queue: str) -> None:
    """Run a worker with one pool process until it is killed."""
    with own_work():
        from celery.apps import worker
        from celery.concurrency.asynpool import AsynPool
        from celery.exceptions import SecurityWarning

    warnings.simplefilter("ignore", SecurityWarning)  # A container may run the notebook as root.
    # This handler would print pages of output whenever the check asks for the worker's stack.
    worker.install_cry_handler = lambda: None
    # Celery looks for crashed children only every 5 s and has no setting for that interval.
    AsynPool.timers = property(lambda pool: {pool.maintain_pool: POOL_POLL_S})
    app = _build(given, rabbit_url, store_url)
    task = app.tasks.get("book")  # A worker discards messages for unregistered tasks.
    tell(
        "made",
        book=task is not None,
        retry_delay_s=getattr(task, "default_retry_delay", 0) or 0,
        acks_late=bool(getattr(task, "acks_late", False)),
        retries_lost_tasks=bool(getattr(task, "retry_on_worker_lost", False)),
        max_retries=getattr(task, "max_retries", None),
    )
    if platforms.START_METHOD == "spawn":
        _prepare_spawning(app, tell, (given.load_again, rabbit_url, store_url))
    app.Worker(
        concurrency=1,
        pool_start_method=platforms.START_METHOD,
        queues=[queue],
        worker_lost_wait=POOL_POLL_S / 2,
        quiet=True,
        redirect_stdouts=False,  # Celery would log what a task prints, at a level that is not shown.
        loglevel="ERROR",
        without_gossip=True,
        without_mingle=True,
        without_heartbeat=True,
    ).start()


def _build(given: Any, rabbit_url: str, store_url: str) -> Any:
    import redis

    scans: Any = redis.Redis.from_url(store_url)
    app = given.application(rabbit_url, store_url, lambda invoice: int(scans.hget("scans", invoice)))
    app.conf.worker_enable_remote_control = False
    app.conf.worker_proc_alive_timeout = POOL_START_TIMEOUT_S
    return app


def _prepare_spawning(app: Any, tell: Callable[..., None], arguments: tuple[Any, ...]) -> None:
    """Make each pool process call `_rebuild`, and report the events "spawning" and "pool_ready" for it."""
    import billiard
    from billiard.reduction import ForkingPickler

    ready_reader, ready_writer = billiard.Pipe(duplex=False)

    def reduce(_: Any) -> tuple[Any, ...]:
        tell("spawning")
        return _rebuild, (*arguments, ready_writer)

    def relay() -> None:
        while ready_reader.recv_bytes():
            tell("pool_ready")

    ForkingPickler.register(type(app), reduce)
    threading.Thread(target=relay, daemon=True).start()
    # Without this, a spawned process would first run the answer's file, which need not exist.
    sys.modules["__main__"].__spec__ = ModuleSpec("__main__", None)


def _rebuild(load_answer: Callable[[], Any], rabbit_url: str, store_url: str, ready: Any) -> Any:
    """Build the application in a spawned pool process, and write to `ready` once that process can run tasks."""
    from celery.signals import worker_process_init

    pass_breakpoints()
    worker_process_init.connect(lambda **_: ready.send_bytes(b"ready"), weak=False)
    return _build(load_answer(), rabbit_url, store_url)
