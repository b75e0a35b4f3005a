"""Compare one crash point of `crash_at_every_message` with one plain run, for the solution to 12.1."""

from __future__ import annotations

import json
import time
from collections.abc import Iterator

import pika
import redis

from labsupport import RabbitMQ, Redis, crash_at_every_message, spawn
from tests.bench.bench_answers import solutions
from tests.waiting import until

CRASHES, QUICK_CRASHES = 24, 3


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield the two times, their ratio, and the number of crashes that changed the result."""
    (source,) = [given + solution for exercise, given, solution in solutions() if exercise.id == "12.1"]
    namespace = {"__name__": "__main__"}
    exec(source, namespace)
    with RabbitMQ() as broker, Redis() as server, redis.Redis.from_url(server.url) as store:
        began = []

        def setup() -> None:
            began.append(time.perf_counter())
            store.flushdb()
            with pika.BlockingConnection(pika.URLParameters(broker.url)) as connection:
                channel = connection.channel()
                channel.queue_delete("jobs")
                channel.queue_declare("jobs", durable=True)
                channel.basic_publish("", "jobs", json.dumps({"id": "job-1", "a": 2, "b": 3}))

        def total() -> int:
            return int(store.get("total") or 0)

        program = (namespace["worker"], broker.url, server.url, "jobs")
        setup()
        process = spawn(*program)
        until(total)
        plain_s = time.perf_counter() - began[0]
        process.kill()
        limit = QUICK_CRASHES if quick else CRASHES
        crashes = crash_at_every_message(*program, setup=setup, result=total, max_crashes=limit)
        count = len(crashes.runs)
        point_s = (time.perf_counter() - began[-count]) / count
    wrong = sum(run.result != 5 for run in crashes.runs)
    yield {"case": "one plain run with spawn", "value": round(plain_s, 2), "unit": "s"}
    yield {"case": "one crash point", "value": round(point_s, 2), "unit": "s"}
    yield {"case": "a crash point against a plain run", "value": round(point_s / plain_s, 1), "unit": "times"}
    yield {"case": f"{count} crash points", "value": wrong, "unit": "incorrect", "goal": "none", "holds": not wrong}
