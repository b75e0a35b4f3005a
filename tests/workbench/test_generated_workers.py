"""A sweep clears no unsafe worker, and accuses no safe one. The workers are generated from model-written parts."""

import itertools
import random
import socket
import threading
import time
import uuid

import pytest
import redis

from labsupport import crash_at_every_message
from labsupport.workbench.call import Call

# Each design has the wrong totals that a crash can cause, for one job of 5.
DESIGNS = {"transaction": set(), "ack last": {10}, "ack first": {0}, "idempotent": set(), "mark first": {0}}


def generate(design, seed):
    choose = random.Random(seed).choice
    settings = choose([0, 3, 15])
    poll_s = choose([0.03, 0.1])
    lease_ms = choose([0, 900]) if design != "ack last" else 900  # A lease makes the duplicate late.
    has_heartbeat = choose([False, True])

    def worker(url):
        store = redis.Redis.from_url(url)
        name = str(uuid.uuid4())

        def beat():
            for count in itertools.count():
                store.publish("heartbeats", f'{{"worker": "{name}", "count": {count}}}')
                time.sleep(0.2)

        for number in range(settings):
            store.hset("workers", f"setting {number}", name)
        if has_heartbeat:
            threading.Thread(target=beat, daemon=True).start()
        claim = """
            local job = redis.call('lindex', 'jobs', 0)
            if job and (ARGV[1] == '0' or redis.call('set', 'lease', 1, 'nx', 'px', ARGV[1])) then return job end"""
        while True:
            job = store.eval(claim, 0, lease_ms)
            if job is None:
                time.sleep(poll_s)
            elif design == "transaction":
                store.pipeline().incrby("total", job).lpop("jobs").execute()
            elif design == "ack first":
                store.lpop("jobs")
                store.incrby("total", job)
            else:
                if design == "idempotent":
                    store.set("total", job)
                elif design == "ack last" or store.sadd("seen", job):
                    store.incrby("total", job)
                store.lpop("jobs")

    return worker


@pytest.fixture(autouse=True)
def _slow_signal(server, monkeypatch):
    """Send one more request between each crash point and its kill, as another thread of the program could."""
    start = Call.start

    def start_with_slow_signal(call, routes):
        life = start(call, routes)
        kill = life.kill

        def write_and_kill():
            with socket.create_connection(("127.0.0.1", routes[server.port])) as connection:
                connection.sendall(f"AUTH {server.password}\r\nINCRBY total 100\r\n".encode())
            kill()

        life.kill = write_and_kill
        return life

    monkeypatch.setattr(Call, "start", start_with_slow_signal)


@pytest.mark.parametrize(
    "seed",
    [0, *(pytest.param(seed, marks=() if seed < 3 else pytest.mark.long) for seed in range(1, 15))],
)
def test_the_verdict_matches_the_design(server, seed):
    design = list(DESIGNS)[seed % len(DESIGNS)]
    with redis.Redis.from_url(server.url) as store:
        crashes = crash_at_every_message(
            generate(design, seed),
            server.url,
            setup=lambda: store.pipeline().flushdb().rpush("jobs", 5).execute(),
            result=lambda: int(store.get("total") or 0),
            max_crashes=5 if design == "transaction" else 7,
            recovery_s=1.5,
        )
    assert {run.result for run in crashes.faults} == DESIGNS[design], crashes
