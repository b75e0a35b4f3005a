"""Count the jobs that the solutions to 12.1, 13.1 and 14.1 lose or repeat when they are killed at random times.

The part "nights" runs the whole order system of lesson 14 under fault injection, once per seed, and counts the runs
that violate an invariant. To run one part: ``bench kills/12.1`` or ``bench kills/nights``.
"""

from __future__ import annotations

import contextlib
import random
import sys
import threading
import time
from collections.abc import Iterator

import psutil

from labsupport.checks.answer import Answer
from labsupport.checks.rabbitmq import QueueConsumer
from labsupport.checks.run import Run
from labsupport.lessons.l12_work_queues.checks.crash_safe_worker import Sums
from labsupport.lessons.l13_task_frameworks.checks.booking import Invoices
from labsupport.lessons.l14_order_system.fault_injection import run_with_faults
from labsupport.lessons.l14_order_system.shop import Shop
from labsupport.observe.wiretap import tap
from labsupport.services import Etcd, RabbitMQ
from tests.bench.bench_answers import solutions

KILLS, QUICK_KILLS = 200, 10
NIGHTS, QUICK_NIGHTS = 50, 2
JOBS = 10  # This many new jobs are published before each kill.
DRAIN_TIMEOUT_S = 600.0  # The last worker has this long to process the backlog that the killed workers left.
STAGES = {"12.1": Sums, "13.1": Invoices, "14.1": Shop}


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield the number of incorrect outcomes per exercise, and the number of fault-injection runs with a violation."""
    kills, nights = (QUICK_KILLS, QUICK_NIGHTS) if quick else (KILLS, NIGHTS)
    tap.MAX_RECEIVED_BYTES = 10**9  # A full tap closes every connection, and this one serves hundreds of workers.
    for exercise, given, solution in solutions():
        if exercise.id in STAGES and exercise.id.startswith(part):
            answer = Answer(exercise.takes, "source", (given + solution).encode(), "solution.py")
            with STAGES[exercise.id](answer, Run(exercise, 1, threading.Event(), lambda kind: kind())) as stage:
                stage.begin()
                wrong = (_kill_during_payments if isinstance(stage, Shop) else _kill_workers)(stage, kills)
                answer.close()
            yield _row(f"{exercise.id}, {kills} kills with SIGKILL", len(wrong), "incorrect")
        if exercise.id == "14.1" and part in ("", "nights"):
            yield _row(f"{nights} fault-injection runs", _nights(given + solution, nights), "with a violation")


def _row(case: str, wrong: int, unit: str) -> dict:
    return {"case": case, "value": wrong, "unit": unit, "goal": "none", "holds": not wrong}


def _kill_workers(stage: QueueConsumer, kills: int) -> list[str]:
    """Repeatedly kill a busy worker or only its child processes. Return the first error in the database, if any."""
    stage.next_worker()
    for _ in range(kills):
        stage.story()
        stage.publish(*stage.more(JOBS))
        is_working = stage.happens(lambda: any(event.kind == "command" for event in stage.events))
        time.sleep(random.uniform(0, 0.05))
        children = psutil.Process(stage.worker.pid).children(recursive=True)
        if is_working and children and random.random() < 0.5:
            for process in children:
                process.kill()
            psutil.wait_procs(children, timeout=10)  # Otherwise the next round could kill the same dead process.
        else:  # This also replaces a worker that has stopped making progress, as a supervisor would.
            stage.kill(stage.worker, None, "at a random moment")
            stage.next_worker()
    stage.kill(stage.worker, None, "so that the last worker can drain the queue")
    stage.next_worker()
    backlog = lambda: stage.source.waiting(stage.queue) or stage.source.in_hand(stage.queue)  # noqa: E731
    stage.run.wait_until(lambda: not backlog(), "an empty queue", DRAIN_TIMEOUT_S, every_s=0.2)
    return [stage.fault()] if stage.fault() else []


def _kill_during_payments(shop: Shop, kills: int) -> list[str]:
    """Repeatedly kill a random process of the order system during a payment. Return the orders that went wrong."""
    for _ in range(kills):
        shop.new_order()
        shop.request_payment()
        time.sleep(random.uniform(0, 0.3))
        random.choice(list(shop.processes.values())).kill()
        shop.supervise()
    return [order for order, answer in shop.customers.items() if shop.audit(order) or not answer.result()]


def _nights(source: str, count: int) -> int:
    """Return how many of `count` fault-injection runs violated an invariant."""
    # Functions defined in `__main__` are pickled by value, like those of a notebook.
    namespace = {"__name__": "__main__"}
    exec(source, namespace)
    broken = 0
    with Etcd(nodes=3) as store, RabbitMQ() as broker, contextlib.redirect_stdout(sys.stderr):
        for seed in range(count):
            report = run_with_faults(store, broker, namespace["pay"], namespace["relay"], namespace["lead"], seed=seed)
            broken += any(report.violations.values())
    return broken
