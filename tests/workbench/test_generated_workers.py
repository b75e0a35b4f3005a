"""A sweep clears no unsafe worker, and accuses no safe one. The workers are generated from model-written parts."""

import itertools
import random
import socket
import threading
import time
import uuid

import pika
import pytest
import redis

from labsupport import RabbitMQ, crash_at_every_message
from labsupport.observe.crash_points import LOCAL_EFFECTS
from labsupport.processes import platforms
from labsupport.workbench.call import Call

# Each design has the wrong totals that a crash can cause, for one job of 5.
DESIGNS = {"transaction": set(), "ack last": {10}, "ack first": {0}, "idempotent": set(), "mark first": {0}}


def generate(design, seed):
    choose = random.Random(seed).choice
    settings = choose([0, 3, 15])
    poll_s = choose([0.03, 0.1])
    lease_ms = choose([0, 900]) if design != "ack last" else 900  # A lease makes the duplicate late.
    has_heartbeat = choose([False, True])
    version = uuid.uuid4()  # Redis keeps a script, so only the first run has to load this one.
    first_run_differs = seed % 2 == 0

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
        audit = store.register_script(f"return 1 -- {version}")
        while True:
            job = store.eval(claim, 0, lease_ms)
            if job and first_run_differs:
                audit()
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


@pytest.fixture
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


@pytest.mark.usefixtures("_slow_signal")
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
            max_crashes=(5 if design == "transaction" else 7) + 2 * (seed % 2 == 0),
            recovery_s=1.5,
        )
    assert {run.result for run in crashes.faults} == DESIGNS[design], crashes
    assert LOCAL_EFFECTS not in crashes.limits


# Each design has its actions for one job, and whether it is safe. "report" is a harmless request to Redis.
LOCAL_DESIGNS = {
    "ack write": False,
    "write ack": True,
    "ack write report": False,
    "append ack": False,
    "write ack report": True,
    "append": False,
    "write": True,
}


@pytest.fixture(scope="module")
def broker():
    with RabbitMQ().start(external=False) as broker:
        yield broker


@pytest.mark.parametrize("seed", [pytest.param(seed, marks=() if seed < 3 else pytest.mark.long) for seed in range(28)])
def test_the_verdict_matches_a_design_with_a_local_effect(broker, server, tmp_path, seed):
    variant, index = divmod(seed, len(LOCAL_DESIGNS))
    design, is_safe = list(LOCAL_DESIGNS.items())[index]
    pause_s = 0.5 * (variant % 2)
    has_thread = variant >= 2
    first_run_differs = random.Random(seed).choice([False, True])
    ledger = tmp_path / "ledger"
    marker = tmp_path / "has started before"

    def work():
        store = redis.Redis.from_url(server.url)
        if first_run_differs and not marker.exists():
            store.set("schema", 1)
            marker.touch()
        with pika.BlockingConnection(pika.URLParameters(broker.url)) as connection:
            channel = connection.channel()
            delivery, _, body = channel.basic_get("jobs")
            for action in design.split() if delivery else ():
                time.sleep(pause_s)
                if action == "ack":
                    channel.basic_ack(delivery.delivery_tag)
                elif action == "report":
                    store.set("status", "done")
                else:
                    with ledger.open("ab" if action == "append" else "wb") as file:
                        file.write(body)

    def worker():
        threading.Thread(target=work).start() if has_thread else work()

    def setup():
        ledger.write_text("")
        with pika.BlockingConnection(pika.URLParameters(broker.url)) as connection:
            channel = connection.channel()
            channel.queue_delete("jobs")
            channel.queue_declare("jobs", durable=True)
            channel.basic_publish("", "jobs", "5")

    crashes = crash_at_every_message(worker, setup=setup, result=ledger.read_text)
    may_be_late = has_thread or platforms.PORTABLE
    assert crashes.verdict in ["passed" if is_safe else "failed", *["inconclusive"] * may_be_late], crashes
    assert (LOCAL_EFFECTS in crashes.limits) == (crashes.verdict == "passed")
