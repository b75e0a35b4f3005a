"""A sweep finds the crash at which a plain program loses or repeats its work, and no other."""

import _socket
import asyncio
import collections
import contextlib
import functools
import json
import re
import time
import uuid

import grpc
import nats
import pika
import pytest
import redis

from labsupport import LearnerError, RabbitMQ, Redis, crash_at_every_message, spawn, watch_messages
from labsupport.observe.sweep.brake import Brake
from labsupport.observe.sweep.brokers import Delay, rebalance_delays, redelivery_delay_s
from labsupport.observe.wiretap import WireEvent
from labsupport.observe.wiretap.events import Caption
from labsupport.processes import platforms
from tests.support.kernels import Output, lab_variables, started_kernel
from tests.support.manual import DOCS, code_blocks


@pytest.fixture
def store(server):
    with redis.Redis.from_url(server.url) as store:
        yield store


@pytest.fixture(scope="module")
def broker():
    with RabbitMQ().start(external=False) as broker:
        yield broker


@pytest.fixture
def one_job(broker, store):
    def setup():
        store.flushdb()
        with pika.BlockingConnection(pika.URLParameters(broker.url)) as connection:
            channel = connection.channel()
            channel.queue_delete("jobs")
            channel.queue_declare("jobs", durable=True)
            channel.basic_publish("", "jobs", json.dumps({"id": "job-1", "a": 2, "b": 3}))

    return {"setup": setup, "result": lambda: int(store.get("total") or 0)}


@pytest.mark.parametrize(
    ("design", "table"),
    [
        ("ack first", [("basic.ack", 5), ("INCRBY", 0)]),
        ("ack last", [("INCRBY", 5), ("basic.ack", 10), ("basic.ack", 5)]),
        ("two steps", [("SADD", 5), ("INCRBY", 0), ("basic.ack", 5), ("basic.ack", 5)]),
    ],
)
def test_a_worker_without_markers_is_killed_at_each_message(broker, server, one_job, design, table):
    def worker():
        store = redis.Redis.from_url(server.url)
        channel = pika.BlockingConnection(pika.URLParameters(broker.url)).channel()
        for method, _, _ in channel.consume("jobs"):
            if design == "ack first":
                channel.basic_ack(method.delivery_tag)
            if design != "two steps" or store.sadd("seen", "job-1"):
                store.incrby("total", 5)
            if design != "ack first":
                channel.basic_ack(method.delivery_tag)

    crashes = crash_at_every_message(worker, **one_job)
    assert (crashes.expected, crashes.left_out, crashes.notes) == (5, [], [])
    assert not any(run.waited_s for run in crashes.runs)  # A lesson's sweep must not wait for the recovery time.
    assert [(run.label, run.result) for run in crashes.runs if run.is_request] == [("basic.consume", 5), *table]
    shown = [(event.kind.value, event.label) for event in crashes._first_fault.events]
    assert ("start", "") in shown[shown.index(("kill", "")) :]
    for run in crashes.runs:
        assert run._record.opening.kind == "kill"
        lost = [event.text for event in run._record.events if event.is_lost]
        assert (run.message in lost) == run.moment.startswith("before")


def test_crashes_at_messages_that_read_the_same_are_numbered(server, store):
    def worker():
        store = redis.Redis.from_url(server.url)
        store.set("a", 1)
        store.set("b", 1)

    crashes = crash_at_every_message(worker, setup=store.flushdb, result=store.dbsize, restart=False)
    _, first_reply, request, second_reply = (run.moment for run in crashes.runs)
    assert request == "before SET b 1 reaches Redis"
    assert second_reply == f"{first_reply} for the 2nd time"


def test_a_pause_within_a_job_is_not_taken_for_its_end(server, store):
    def worker():
        store = redis.Redis.from_url(server.url)
        store.set("state", "begun")
        time.sleep(0.8)
        store.set("state", "done")
        time.sleep(600)

    competitor = spawn(worker, name="another worker")
    work = {"setup": store.flushdb, "result": lambda: store.get("state")}
    crashes = crash_at_every_message(worker, **work, max_crashes=1, recovery_s=1.5)
    assert (crashes.expected, [run.result for run in crashes.runs]) == (b"done", [b"done"])
    assert "inconclusive: Left out: 3 of the job's 4 crash points" in repr(crashes.faults)
    assert not competitor.running


@pytest.mark.long
@pytest.mark.parametrize("is_blocking", [True, False])
def test_a_long_sleep_within_a_job_is_awaited(server, store, is_blocking):
    async def worker():
        store = redis.Redis.from_url(server.url)
        store.set("state", "begun")
        time.sleep(5) if is_blocking else await asyncio.sleep(5)
        store.set("state", "done")

    crashes = crash_at_every_message(worker, setup=store.flushdb, result=lambda: store.get("state"), max_crashes=1)
    assert (crashes.expected, crashes.runs[0].result, crashes.notes) == (b"done", b"done", [])


@pytest.mark.long
def test_equal_jobs_are_not_taken_for_polls(nats_server, server, store):
    async def publish():
        nc = await nats.connect(nats_server.url)
        for _ in range(10):
            await nc.publish("jobs", b"5")
            await asyncio.sleep(0.5)
        redis.Redis.from_url(server.url).set("state", "done")

    crashes = crash_at_every_message(publish, setup=store.flushdb, result=lambda: store.get("state"), max_crashes=1)
    assert (crashes.expected, crashes.runs[0].result) == (b"done", b"done")


@pytest.mark.parametrize(("max_crashes", "faults"), [(None, 1), (24, 2)])
def test_a_fault_that_cost_a_wait_ends_the_sweep_unless_more_crashes_are_requested(server, store, max_crashes, faults):
    def worker():
        store = redis.Redis.from_url(server.url)
        while not store.set("lock", 1, nx=True, ex=600):
            time.sleep(0.1)
        store.set("total", 5)

    work = {"setup": store.flushdb, "result": lambda: store.get("total")}
    crashes = crash_at_every_message(worker, **work, recovery_s=0.5, max_crashes=max_crashes)
    assert ("did not try" in repr(crashes)) == (max_crashes is None)
    assert [run._outcome() for run in crashes.faults] == ["None (not recovered after waiting 0.5 s)"] * faults
    assert "raise recovery_s" in repr(crashes)


def claims_twice(store):
    for lease in store.zrangebyscore("leases", 0, time.time()):
        store.pipeline().zrem("leases", lease).rpush("jobs:1", 5).execute()
    if store.lindex("jobs:1", 0):
        lease = str(uuid.uuid4())
        store.zadd("leases", {lease: time.time() + 1.2})
        store.lpop("jobs:1")
        store.pipeline().incrby("total", 5).zrem("leases", lease).execute()


def flushes_in_every_round(store):
    for queue in ("jobs:0", "jobs:1"):
        items = store.lrange(queue, 0, -1)
        store.incrby("total", sum(map(int, items)))
        store.ltrim(queue, len(items), -1)


def acknowledges_after_it_looks_done(store):
    if store.exists("jobs:1") and store.set("lease", 1, nx=True, px=1500):
        store.incrby("total", 5)
        time.sleep(0.6)
        store.delete("jobs:1")


@pytest.mark.long
@pytest.mark.parametrize("poll", [claims_twice, flushes_in_every_round, acknowledges_after_it_looks_done])
def test_a_well_hidden_duplicate_is_found(server, store, poll):
    def worker():
        store = redis.Redis.from_url(server.url)
        while True:
            poll(store)
            time.sleep(0.1)

    crashes = crash_at_every_message(
        worker,
        setup=lambda: store.pipeline().flushdb().set("total", 100).rpush("jobs:1", 5).execute(),
        result=lambda: int(store.get("total")),
        done=lambda: int(store.get("total")) > 100,
        recovery_s=2,
        max_crashes=7,
    )
    assert {run.result for run in crashes.faults} == {110}, crashes


def test_a_broadcast_that_the_job_does_not_need_may_be_missing(server, store):
    def worker():
        store = redis.Redis.from_url(server.url)
        news = store.pubsub()
        news.subscribe("news")
        news.get_message(timeout=None)
        if (
            store.eval("if redis.call('incr', 'runs') > 1 then return 2 end return redis.call('publish', 'news', 1)", 0)
            == 1
        ):
            news.get_message(timeout=None)
        store.set("total", 5)

    crashes = crash_at_every_message(worker, setup=lambda: store.delete("total"), result=lambda: store.get("total"))
    assert crashes.faults == []


def test_a_failed_restart_is_a_fault(server, store):
    def worker():
        redis.Redis.from_url(server.url).xgroup_create("jobs", "billing", mkstream=True)

    (fault,) = crash_at_every_message(worker, setup=store.flushdb, result=store.dbsize).faults
    assert fault.result == 1
    assert "BUSYGROUP" in fault.error


def test_a_worker_for_one_job_may_fail_once_that_job_is_finished(broker, server, one_job):
    def worker():
        with pika.BlockingConnection(pika.URLParameters(broker.url)) as connection:
            channel = connection.channel()
            tag = channel.basic_get("jobs")[0].delivery_tag
            redis.from_url(server.url).set("total", 5)
            channel.basic_ack(tag)

    crashes = crash_at_every_message(worker, **one_job, max_crashes=5)
    assert (crashes.faults, crashes.limits) == ([], [])
    assert "AttributeError" in crashes.runs[-1].error


def test_a_job_that_is_never_done_is_a_fault(server, store):
    def worker():
        store = redis.Redis.from_url(server.url)
        if store.set("total", 5, nx=True):
            store.set("done", 1)

    work = {"setup": store.flushdb, "result": lambda: store.get("total"), "done": lambda: store.get("done")}
    assert [run.result for run in crash_at_every_message(worker, **work).faults] == [b"5"] * 2


@pytest.mark.parametrize("idle_s", [None, 1])
def test_a_result_that_never_changes_is_inconclusive(server, store, idle_s):
    crashes = crash_at_every_message(
        lambda: redis.from_url(server.url).incr("total"), setup=store.flushdb, result=list, idle_s=idle_s
    )
    assert crashes.verdict == "inconclusive"
    assert "already []" in crashes.faults[0].message


@pytest.mark.parametrize("is_brief", [True, False])
def test_a_connection_that_bypasses_the_tap_is_inconclusive(server, store, is_brief):
    if is_brief and platforms.PORTABLE:
        pytest.skip("only Linux lists closed connections")

    def worker():
        direct = _socket.socket()  # Like a client that is written in C, this is not rerouted.
        direct.connect(("127.0.0.1", server.port))
        if is_brief:
            direct.close()
        redis.Redis.from_url(server.url).set("total", 5)
        time.sleep(0 if is_brief else 600)

    crashes = crash_at_every_message(worker, setup=store.flushdb, result=store.dbsize, recovery_s=1)
    assert "connection to Redis was not observed" in crashes.faults[0].message


@pytest.mark.parametrize("reading", ["pops", "flushes", "refills", pytest.param("blocks", marks=pytest.mark.long)])
def test_a_result_may_consume_what_it_reads(server, store, reading):
    def worker():
        store = redis.Redis.from_url(server.url)
        if job := store.get("job"):
            store.rpush("out", job)

    kept = collections.deque()

    def refill():
        kept.clear()
        kept.extend(store.lpop("out", 9) or [])
        return kept

    results = {
        "pops": lambda: store.lpop("out", 9),
        "flushes": lambda: store.pipeline().lrange("out", 0, -1).flushdb().execute()[0],
        "refills": refill,
        "blocks": lambda: [store.blpop("out")[1], *(store.lpop("out", 9) or [])],
    }
    crashes = crash_at_every_message(worker, setup=lambda: store.set("job", 5), result=results[reading], recovery_s=1)
    assert (len(crashes.expected), [len(run.result) for run in crashes.runs], crashes.notes) == (1, [1, 1, 1, 2], [])


def test_an_interrupt_keeps_the_finished_rows(server, store, capsys, tmp_path):
    def setup():
        if starts.read_text().count("start") > 1:  # Only a run with a crash has two.
            raise KeyboardInterrupt
        starts.write_text("")
        store.flushdb()

    def worker():
        starts.write_text(starts.read_text() + "start")
        redis.from_url(server.url).set("a", 1)

    starts = tmp_path / "starts"
    starts.touch()
    with pytest.raises(KeyboardInterrupt):
        crash_at_every_message(worker, setup=setup, result=store.dbsize)
    assert re.search("(?s)killed before.*inconclusive.*stopped after 1 of 2", capsys.readouterr().out)


def test_a_setup_that_resets_nothing_is_not_blamed_on_the_crashes(server, store):
    def count():
        redis.Redis.from_url(server.url).incr("total")

    (note,) = crash_at_every_message(count, setup=list, result=lambda: store.get("total")).notes
    assert "A second run without a crash gave" in note


def test_a_result_that_raises_after_a_crash_is_a_fault(server, store):
    def save():
        redis.Redis.from_url(server.url).set("total", 5)

    crashes = crash_at_every_message(save, setup=store.flushdb, result=lambda: int(store.get("total")), restart=False)
    assert [(run.label, type(run.result)) for run in crashes.faults] == [("SET", TypeError)]


def test_a_job_that_only_the_first_run_had_is_not_cleared(server):
    def save_once():
        store = redis.Redis.from_url(server.url)
        if not store.exists("total"):
            store.set("total", 5)

    crashes = crash_at_every_message(save_once, setup=list, result=lambda: redis.from_url(server.url).dbsize())
    assert "already 1 before save_once started" in crashes.faults[0].message


def test_a_message_that_is_missing_after_a_second_plan_has_no_result(server, store, tmp_path):
    def worker():
        store = redis.Redis.from_url(server.url)
        commands = ["SET", "APPEND", "SETNX", "INCRBY", "GETSET"]
        store.execute_command(commands[min(int(runs.read_text()), len(commands)) - 1], "total", 5)

    def setup():
        runs.write_text(str(store.incr("runs")))
        store.delete("total")

    runs = tmp_path / "runs"
    crashes = crash_at_every_message(worker, setup=setup, result=lambda: store.get("total"))
    assert "did not occur again" in crashes.faults[0].message


@pytest.mark.long
def test_a_delayed_redelivery_is_not_taken_for_a_lost_message(nats_server, server, store):
    async def setup():
        store.flushdb()
        async with await nats.connect(nats_server.url) as nc:
            js = nc.jetstream()
            await js.add_stream(name="jobs", subjects=["jobs"])
            await js.purge_stream("jobs")
            await js.add_consumer("jobs", durable_name="worker", ack_wait=4, deliver_subject="push")
            await js.publish("jobs", b"5")

    async def worker():
        nc = await nats.connect(nats_server.url)
        async for message in (await nc.jetstream().subscribe("jobs", "", durable="worker", stream="jobs")).messages:
            redis.Redis.from_url(server.url).incrby("total", int(message.data))
            await message.ack()

    crashes = crash_at_every_message(worker, setup=setup, result=lambda: store.get("total"), recovery_s=2)
    assert {run.result for run in crashes.runs} == {b"5", b"10"}


@pytest.fixture
def jetstream_sweep(nats_server, server, store):
    """Return a function that sweeps an idempotent worker, and returns the results with the worker's deliveries."""
    stream = f"jobs-{uuid.uuid4().hex}"

    def sweep(subscription="durable", exits=False, **config):
        async def setup():
            store.delete("total")
            async with await nats.connect(nats_server.url) as nc:
                js = nc.jetstream()
                await js.add_stream(name=stream, subjects=[stream])
                await js.purge_stream(stream)
                await js.add_consumer(stream, durable_name="billing", **config)
                await js.publish(stream, b"5")

        async def worker():
            js = (await nats.connect(nats_server.url)).jetstream()
            client = redis.Redis.from_url(server.url)
            if subscription == "bound":
                jobs = await js.pull_subscribe_bind("billing", stream)
            else:
                durable = "billing" if subscription == "durable" else None
                jobs = await js.pull_subscribe(stream, durable, stream, nats.js.api.ConsumerConfig(**config))
            with contextlib.suppress(nats.errors.TimeoutError):
                while True:
                    (message,) = await jobs.fetch(timeout=1.5 if exits else 600)
                    client.pipeline().set("total", message.data).rpush(
                        "tries", message.metadata.num_delivered
                    ).execute()
                    if config.get("ack_policy") != "none":
                        await message.ack()

        crashes = crash_at_every_message(worker, setup=setup, result=lambda: store.get("total"), recovery_s=2)
        return crashes, set(store.lrange("tries", 0, -1))

    store.delete("tries")
    return sweep


@pytest.mark.parametrize(
    ("setting", "config"),
    [
        ("ack_wait", {"ack_wait": 3600}),
        pytest.param("backoff", {"backoff": [3600, 7200], "max_deliver": 5}, marks=pytest.mark.long),
    ],
)
def test_a_redelivery_that_the_sweep_cannot_await_is_named_and_not_forced(jetstream_sweep, setting, config):
    crashes, tries = jetstream_sweep(**config)
    assert (crashes.verdict, crashes._first_fault, tries) == ("inconclusive", None, {b"1"})
    (reason,) = crashes.left_out
    assert f"the {setting} of the JetStream consumer billing is 3600 s" in reason and "Shorten" in reason


@pytest.mark.long
@pytest.mark.parametrize(
    ("subscription", "config", "verdict"),
    [
        ("durable", {}, "passed"),
        ("durable", {"backoff": [3, 3600], "max_deliver": 5}, "passed"),
        ("ephemeral", {"ack_wait": 3600}, "passed"),
        ("bound", {"ack_wait": 3600}, "inconclusive"),
    ],
)
def test_a_safe_jetstream_worker_is_never_called_faulty(jetstream_sweep, subscription, config, verdict):
    crashes, _ = jetstream_sweep(subscription, **config)
    assert (crashes.verdict, crashes._first_fault) == (verdict, None), crashes
    assert ("ack_wait" in repr(crashes)) == (verdict == "inconclusive")


@pytest.mark.long
def test_a_worker_that_exits_before_the_redelivery_has_not_lost_its_job(jetstream_sweep):
    crashes, _ = jetstream_sweep(exits=True, ack_wait=100)
    assert crashes.verdict == "inconclusive" and "exited before JetStream" in repr(crashes)


@pytest.mark.long
@pytest.mark.parametrize(
    "options",
    [
        {"exits": True, "ack_wait": 100, "max_deliver": 1},
        {"ack_wait": 3600, "max_deliver": 1},
        {"subscription": "bound", "ack_policy": "none"},
    ],
)
def test_a_job_that_jetstream_never_redelivers_is_lost(jetstream_sweep, options):
    crashes, _ = jetstream_sweep(**options)
    assert crashes.verdict == "failed", crashes


def test_only_an_unanswered_join_waits_for_kafkas_session_timeout():
    text = "JoinGroup group=billing session.timeout.ms=600000 max.poll.interval.ms=900000"
    request = WireEvent("worker", "other", True, "JoinGroup", caption=Caption("JoinGroup", text))
    response = WireEvent("worker", "other", False, "", caption=Caption("JoinGroup response", "generation=2"))
    assert rebalance_delays([request]) == [Delay(600, "the Kafka consumer's session.timeout.ms")]
    assert rebalance_delays([request, response]) == []


@pytest.mark.long
def test_a_job_that_was_published_again_for_a_retry_may_still_be_waiting(broker, server, one_job):
    def worker():
        store = redis.Redis.from_url(server.url)
        channel = pika.BlockingConnection(pika.URLParameters(broker.url)).channel()
        for method, _, body in channel.consume("jobs"):
            if method.redelivered:
                channel.basic_publish("", "later", body)
            else:
                store.set("total", 5)
            channel.basic_ack(method.delivery_tag)

    crashes = crash_at_every_message(worker, **one_job, recovery_s=2, max_crashes=1)
    assert "raise recovery_s" in repr(crashes) and "acknowledged" not in repr(crashes)


@pytest.mark.long
def test_an_acknowledged_job_may_be_waiting_in_the_programs_own_store(broker, server, one_job):
    def worker():
        store = redis.Redis.from_url(server.url)
        channel = pika.BlockingConnection(pika.URLParameters(broker.url)).channel()
        for method, _, body in channel.consume("jobs", inactivity_timeout=0.5):
            if method:
                store.pipeline().set("inbox", body).set("lease", 1, ex=600).execute()
                channel.basic_ack(method.delivery_tag)
                time.sleep(0.1)
            if method or (store.exists("inbox") and store.set("lease", 1, nx=True, ex=600)):
                store.pipeline().set("total", 5).delete("inbox").execute()

    crashes = crash_at_every_message(worker, **one_job, recovery_s=2)
    assert "acknowledged, and not recovered" in repr(crashes) and "longer recovery_s" in repr(crashes)


def fail_like_grpc():
    raise grpc.RpcError


@pytest.mark.parametrize(
    ("function", "options", "complaint"),
    [
        (lambda: 1 / 0, {}, "(?s)even without a crash.*ZeroDivisionError"),
        (lambda: None, {}, "(?s)exchanged no message.*gRPC"),
        (print, {"setup": fail_like_grpc}, "an RPC server cannot be tested"),
        (print, {"recovery_s": 0}, "not a duration"),
        (print, {"result": 5}, "result=5 is not a function"),
        (print, {"max_crashes": 0}, "allows no crash"),
    ],
)
def test_a_sweep_that_cannot_work_says_why(function, options, complaint):
    with pytest.raises(LearnerError, match=complaint):
        crash_at_every_message(function, **{"setup": list, "result": list, **options})


def test_a_duplicate_is_not_reported_as_a_job_that_may_be_waiting(server, store):
    def worker():
        client = redis.Redis.from_url(server.url)
        while True:
            if client.exists("job"):
                client.incr("total")
                client.delete("job")
            time.sleep(0.05)

    crashes = crash_at_every_message(
        worker, setup=lambda: store.mset({"job": 1, "total": 0}), result=lambda: store.get("total"), recovery_s=1
    )
    assert {run.result for run in crashes.faults} == {b"2"}
    assert not re.search("not recovered|lease", repr(crashes))


def test_a_worker_with_a_processing_list_passes_without_the_recovery_time(server, store):
    def worker(recovery_s):  # A function's own parameter takes precedence over the sweep's.
        client = redis.Redis.from_url(server.url, socket_timeout=None)
        while client.lmove("processing", "jobs"):
            pass
        while True:
            job = client.blmove("jobs", "processing", 0)
            client.pipeline().incrby("total", recovery_s).lrem("processing", 1, job).execute()

    def setup():
        store.flushdb()
        store.rpush("jobs", "a")

    crashes = crash_at_every_message(worker, setup=setup, result=lambda: store.get("total"), recovery_s=5)
    assert crashes.faults == []
    assert {(run.result, run.waited_s) for run in crashes.runs} == {(b"5", 0)}


@pytest.mark.parametrize("is_lazy", [False, True])
def test_a_result_may_read_a_queue_that_the_program_creates_through_a_hidden_channel(broker, is_lazy):
    def connect():
        return pika.BlockingConnection(pika.URLParameters(broker.url))

    def publisher():
        with connect() as connection:
            own = connection.channel()
            own.queue_declare("receipts", durable=True, arguments={"x-max-length": 1} if is_lazy else {})
            own.queue_bind("receipts", "amq.direct")
            own.basic_publish("", "receipts", b"paid")

    def setup():
        with connect() as connection:
            connection.channel().queue_delete("receipts")

    channel = functools.cache(lambda: connect().channel())
    if not is_lazy:
        channel()
    crashes = crash_at_every_message(
        publisher, setup=setup, result=lambda: channel().queue_declare("receipts", passive=True).method.message_count
    )
    assert channel().is_open
    channel().connection.close()
    assert [(run.moment.split()[0], run.result) for run in crashes.faults] == ([] if is_lazy else [("after", 2)])
    assert "queue.bind" not in repr(crashes)


def test_an_open_channel_that_result_does_not_use_hides_no_doubt(broker, server, store):
    if platforms.PORTABLE:
        pytest.skip("only Linux counts a connection's bytes")
    with pika.BlockingConnection(pika.URLParameters(broker.url)):
        crashes = crash_at_every_message(lambda: redis.from_url(server.url).incr("a"), setup=store.flushdb, result=list)
    assert "already []" in crashes.faults[0].message


def test_only_a_consumer_that_needs_acknowledgements_has_a_redelivery():
    def delivery(name, policy, wait_s):
        info = {"stream_name": "jobs", "name": name, "config": {"ack_policy": policy, "ack_wait": wait_s * 10**9}}
        return [
            WireEvent("worker", "deliver", False, "MSG", bodies=(json.dumps(info).encode(),)),
            WireEvent("worker", "deliver", False, "MSG", reply=f"$JS.ACK.jobs.{name}.1.1.1.0.0"),
        ]

    ordered = delivery("ordered", "none", 79200)
    assert redelivery_delay_s(ordered) == 0
    assert redelivery_delay_s(delivery("durable", "explicit", 4) + ordered) == 4


def test_the_manuals_worker_loses_its_job(tmp_path):
    _, *cells = code_blocks(DOCS / "learning.md", "python")  # test_guides.py runs the first block.
    with started_kernel(tmp_path, lab_variables(tmp_path)) as kernel:
        assert [kernel.run(cell) for cell in cells[:3]] == [Output()] * 3
        assert kernel.run("process.expect('total: 5')") == Output()  # The next cell stops the process.
        assert [kernel.run(cell) for cell in cells[3:]] == [Output()] * 3
        output = kernel.run("print([(run.is_request, run.result) for run in crashes.faults], process.output)")
    assert output.stdout.strip() == "[(False, None), (True, None)] total: 5"


def test_neither_pikas_nor_a_partition_relays_own_sockets_cause_a_note(broker):
    with (
        Redis(nodes=3, partitions=True),
        watch_messages() as watch,
        pika.BlockingConnection(pika.URLParameters(broker.url)) as connection,
    ):
        channel = connection.channel()
        channel.basic_get(channel.queue_declare("", exclusive=True).method.queue)
    assert "basic.get queue=" in watch.messages[0]
    assert watch.notes == []


def test_a_diagram_quotes_the_job_and_shows_only_the_housekeeping_that_fails(broker):
    with watch_messages() as watch, pika.BlockingConnection(pika.URLParameters(broker.url)) as connection:
        channel = connection.channel()
        channel.queue_declare("sums", exclusive=True)
        channel.basic_publish("", "sums", b"4,6", pika.BasicProperties(delivery_mode=2))
        channel.basic_ack(next(channel.consume("sums"))[0].delivery_tag)
        channel.cancel()
        with pytest.raises(pika.exceptions.ChannelClosedByBroker):
            channel.queue_declare("missing", passive=True)
    *texts, rejection = [message.partition(": ")[2] for message in watch.messages]
    assert texts == [
        'basic.publish sums "4,6"',
        'basic.deliver sums "4,6" delivery_tag=1',
        "basic.ack delivery_tag=1",
        "queue.declare queue=missing durable=false passive=true",
    ]
    assert "NOT_FOUND" in rejection


@pytest.mark.parametrize("declares", [False, True])
def test_a_result_on_a_shared_channel_that_never_changes_clears_nothing(broker, server, store, declares):
    def worker():
        if declares:
            pika.BlockingConnection(pika.URLParameters(broker.url)).channel().queue_declare("receipts", durable=True)
        redis.from_url(server.url).incr("total")

    def setup():
        store.flushdb()
        channel.queue_delete("receipts")
        if not declares:
            channel.queue_declare("receipts", durable=True)

    with pika.BlockingConnection(pika.URLParameters(broker.url)) as connection:
        channel = connection.channel()
        crashes = crash_at_every_message(
            worker, setup=setup, result=lambda: channel.queue_declare("receipts", passive=True).method.message_count
        )
        assert channel.is_open
    assert "already 0" in crashes.faults[0].message
    assert store.get("total") == b"1"  # The sweep leaves no unfinished job behind.


def test_a_late_crash_clears_no_local_effect_if_the_result_is_read_only_afterwards(
    broker, one_job, tmp_path, monkeypatch
):
    ledger = tmp_path / "ledger"

    def worker():
        with pika.BlockingConnection(pika.URLParameters(broker.url)) as connection:
            channel = connection.channel()
            if delivery := channel.basic_get("jobs")[0]:
                channel.basic_ack(delivery.delivery_tag)
                ledger.touch()

    def setup():
        ledger.unlink(missing_ok=True)
        one_job["setup"]()

    monkeypatch.setattr(Brake, "_set_signals", lambda self: None)  # macOS has no such signals.
    assert crash_at_every_message(worker, setup=setup, result=ledger.exists, idle_s=3).verdict != "passed"
