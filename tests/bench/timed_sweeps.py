"""Time one sweep, and print the figures as JSON. This script also runs with an earlier release on its path."""

from __future__ import annotations

import contextlib
import json
import os
import re
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pika
import redis

from labsupport import RabbitMQ, Redis, crash_at_every_message
from labsupport.observe.crash_points import Crashes
from labsupport.testing.fault_lab import FaultLab
from tests.bench.bench_answers import solutions
from tests.testing.test_crash_points import TASKS as HUEY_TASKS

GUIDE = Path(__file__).parents[2] / "docs" / "your-service.md"
SAFE = {"@app.task": "@app.task(acks_late=True)", "incrby": "set"}


def timed(sweep: Callable[..., Crashes], *arguments: Any, **options: Any) -> None:
    began = time.perf_counter()
    crashes = sweep(*arguments, **options)
    figures = {"seconds": time.perf_counter() - began, "verdict": crashes.verdict, "table": str(crashes)}
    print(json.dumps({**figures, "moments": [run.moment for run in crashes.runs]}))


def exercise(lab: FaultLab, folder: Path) -> None:
    (source,) = [given + solution for exercise, given, solution in solutions() if exercise.id == "12.1"]
    namespace = {"__name__": "__main__"}
    exec(source, namespace)
    broker = lab.start(RabbitMQ())
    server = lab.start(Redis())
    store = redis.Redis.from_url(server.url)

    def setup() -> None:
        store.flushdb()
        with pika.BlockingConnection(pika.URLParameters(broker.url)) as connection:
            channel = connection.channel()
            channel.queue_delete("jobs")
            channel.queue_declare("jobs", durable=True)
            channel.basic_publish("", "jobs", json.dumps({"id": "job-1", "a": 2, "b": 3}))

    program = (namespace["worker"], broker.url, server.url, "jobs")
    timed(crash_at_every_message, *program, setup=setup, result=lambda: store.get("total"))


def celery(lab: FaultLab, folder: Path, edits: dict[str, str] | None = None) -> None:
    guide = GUIDE.read_text("utf-8")
    timing = {
        "fault_lab.crash_at_every_message(": "timed(fault_lab.crash_at_every_message,",
        "assert crashes.faults == []": "client.close()",
    }
    for old, new in {**timing, **(edits or {})}.items():
        guide = guide.replace(old, new)
    tasks, test = [code for code in re.findall(r"```python\n(.*?)```", guide, re.DOTALL) if "celery" in code]
    (folder / "tasks.py").write_text(tasks)
    namespace: dict[str, Any] = {"timed": timed}
    exec(test, namespace)
    namespace["test_a_task_takes_effect_once"](lab)


def huey(lab: FaultLab, folder: Path) -> None:
    url = os.environ["REDIS_URL"] = lab.start(Redis()).url
    (folder / "tasks.py").write_text(HUEY_TASKS)
    tasks: dict[str, Any] = {"__name__": "tasks"}
    exec(HUEY_TASKS, tasks)
    store = redis.Redis.from_url(url)

    def setup() -> None:
        store.flushdb()
        tasks["add"](5)

    command = ["-m", "huey.bin.huey_consumer", "tasks.queue"]
    timed(lab.crash_at_every_message, command, setup=setup, result=lambda: store.get("total"))


def main(name: str) -> None:
    sweeps = {"12.1": exercise, "celery": celery, "huey": huey, "safe-celery": lambda *place: celery(*place, SAFE)}
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        lab = FaultLab(folder, folder)
        stack.callback(lab._close)
        sweeps[name](lab, folder)


if __name__ == "__main__":
    main(sys.argv[1])
