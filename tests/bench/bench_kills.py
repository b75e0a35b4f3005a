"""What is lost or happens twice when processes are killed at random moments, by our answers to 12.1, 13.1 and 14.1.

And the whole order system in nights of faults, each drawn from a seed. A part of it: ``bench kills/12.1``,
``bench kills/nights``.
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
from labsupport.checks.wiretap import tap
from labsupport.lessons.l12_work_queues.checks.crash_safe_worker import Sums
from labsupport.lessons.l13_task_frameworks.checks.booking import Invoices
from labsupport.lessons.l14_order_system.night import night
from labsupport.lessons.l14_order_system.shop import Shop
from labsupport.services import Etcd, RabbitMQ
from tests.bench.bench_answers import solutions

KILLS, QUICK_KILLS = 200, 10
NIGHTS, QUICK_NIGHTS = 50, 2
JOBS = 10  # new ones for each life
LEFT_S = 600.0  # for the last worker, who finds all that the others have left
STAGES = {"12.1": Sums, "13.1": Invoices, "14.1": Shop}


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """How many jobs or orders came out wrong, and how many nights."""
    kills, nights = (QUICK_KILLS, QUICK_NIGHTS) if quick else (KILLS, NIGHTS)
    tap.MAX_RECEIVED_BYTES = 10**9  # A full tap closes every connection, and this one serves hundreds of workers.
    for exercise, given, solution in solutions():
        if exercise.id in STAGES and exercise.id.startswith(part):
            answer = Answer(exercise.takes, "source", (given + solution).encode(), "solution.py")
            with STAGES[exercise.id](answer, Run(exercise, 1, False, threading.Event(), lambda kind: kind())) as stage:
                stage.begin()
                wrong = (_orders if isinstance(stage, Shop) else _jobs)(stage, kills)
                answer.close()
            yield _row(f"{exercise.id}, {kills} times SIGKILL", len(wrong), "wrong")
        if exercise.id == "14.1" and part in ("", "nights"):
            yield _row(f"{nights} nights of the order system", _nights(given + solution, nights), "with a broken rule")


def _row(case: str, wrong: int, unit: str) -> dict:
    return {"case": case, "value": wrong, "unit": unit, "goal": "none", "holds": not wrong}


def _jobs(stage: QueueConsumer, kills: int) -> list[str]:
    """Kill a worker that is at work with its jobs, or only the processes under it if it has some."""
    stage.next_worker()
    for _ in range(kills):
        stage.story()
        stage.publish(*stage.more(JOBS))
        works = stage.happens(lambda: any(event.kind == "command" for event in stage.events))
        time.sleep(random.uniform(0, 0.05))
        below = psutil.Process(stage.worker.pid).children(recursive=True)
        if works and below and random.random() < 0.5:
            for process in below:
                process.kill()
            psutil.wait_procs(below, timeout=10)  # or the next kill may strike the same dead process
        else:  # one that does nothing any more is ended, as a supervisor would
            stage.kill(stage.worker, None, "at a random moment")
            stage.next_worker()
    stage.kill(stage.worker, None, "the next one lives")
    stage.next_worker()
    left = lambda: stage.source.waiting(stage.queue) or stage.source.in_hand(stage.queue)  # noqa: E731
    stage.run.wait_until(lambda: not left(), "an empty queue", LEFT_S, every_s=0.2)
    return [stage.fault()] if stage.fault() else []


def _orders(shop: Shop, kills: int) -> list[str]:
    """Kill any process of the order system while somebody pays."""
    for _ in range(kills):
        shop.new_order()
        shop.request_payment()
        time.sleep(random.uniform(0, 0.3))
        random.choice(list(shop.processes.values())).kill()
        shop.supervise()
    return [order for order, answer in shop.customers.items() if shop.broken(order) or not answer.result()]


def _nights(source: str, count: int) -> int:
    """In how many nights a rule was broken."""
    names = {"__name__": "__main__"}  # from there functions are packed as they are, like those of a notebook
    exec(source, names)
    broken = 0
    with Etcd(nodes=3) as store, RabbitMQ() as broker, contextlib.redirect_stdout(sys.stderr):
        for seed in range(count):
            found = night(store, broker, names["pay"], names["relay"], names["lead"], seed=seed).broken
            broken += any(found.values())
    return broken
