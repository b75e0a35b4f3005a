"""Code and advice that are copied from lessons 06 to 14 survive faults beyond the exercises' requirements."""

from __future__ import annotations

import contextlib
import json
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pika
import pytest
import redis

from labsupport import CeleryWorkers, Etcd, Proxy, RabbitMQ, Redis
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services import etcd_client as etcd
from tests.lessons.copied import cell
from tests.support.waiting import LIMIT_S, until

FULL_AFTER_ONE = {"x-max-length": 1, "x-overflow": "reject-publish"}
TO_DEAD = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "jobs.dead"}
on_the_broker = pytest.mark.xdist_group("copied-rabbitmq")


def executed(lesson, cell_id, **names):
    exec(cell(lesson, cell_id), names)
    return names


@contextlib.contextmanager
def running(source):
    with subprocess.Popen([sys.executable, "-c", source]) as process:
        try:
            yield process
        finally:
            process.kill()


@pytest.fixture(scope="module")
def broker():
    with RabbitMQ().start(external=False) as server:
        yield server


@pytest.fixture
def url(broker):
    with broker.namespace() as address:
        yield address


@pytest.fixture
def channel(url):
    parameters = pika.URLParameters(url)
    parameters.heartbeat = 0
    with pika.BlockingConnection(parameters) as connection:
        opened = connection.channel()
        opened.confirm_delivery()
        opened.exchange_declare("shop", durable=True)
        yield opened


def depth(channel, queue):
    return channel.queue_declare(queue, passive=True).method.message_count


def take(channel, queue):
    return until(lambda: channel.basic_get(queue, auto_ack=True)[2], f"a message in {queue}")


@on_the_broker
class TestThePublisher:
    def test_a_nacked_order_can_be_in_another_queue(self, url, channel):
        channel.queue_declare("archive", durable=True, arguments=FULL_AFTER_ONE)
        channel.queue_bind("archive", "shop", "order")
        assert executed("06", "x-06-2")["publish_orders"](url, [("order", b"1"), ("order", b"2")]) == [b"1"]
        assert [take(channel, "orders") for _ in range(2)] == [b"1", b"2"]

    @pytest.mark.long
    def test_skips_an_oversized_order(self, url, channel):
        orders = [("order", b"1"), ("order", bytes(129 * 2**20)), ("order", b"2")]  # RabbitMQ 3 allows 128 MiB.
        assert [body[:9] for body in executed("06", "x-06-2")["publish_orders"](url, orders)] == [b"1", b"2"]

    def test_retries_a_handshake_that_times_out(self, url, channel):
        names = executed("06", "x-06-2")
        with Proxy(url) as proxy:
            proxy.stall()
            names["time"] = type("HealsDuringThePause", (), {"sleep": lambda _: proxy.heal()})
            assert names["publish_orders"](f"{proxy.url}?stack_timeout=1", [("order", b"1")]) == [b"1"]


@on_the_broker
class TestTheChecklists:
    def test_a_full_queue_drops_its_oldest_message_unless_it_rejects_new_ones(self, channel):
        channel.queue_declare("default", durable=True, arguments={"x-max-length": 1})
        channel.queue_declare("advised", durable=True, arguments=FULL_AFTER_ONE)
        for queue in ("default", "advised"):
            channel.basic_publish("", queue, b"old")
        channel.basic_publish("", "default", b"new")
        with pytest.raises(pika.exceptions.NackError):
            channel.basic_publish("", "advised", b"new")
        assert (take(channel, "default"), take(channel, "advised")) == (b"new", b"old")

    @pytest.mark.long
    def test_dead_letters_outlast_a_full_target_and_a_crash(self, broker):
        """The restart also makes the broker retry at once, instead of after three minutes."""
        advised = {"x-dead-letter-strategy": "at-least-once", "x-overflow": "reject-publish"}
        assert all(f'"{name}": "{value}"' in cell("06", "safe-queue") for name, value in advised.items())
        with pika.BlockingConnection(pika.URLParameters(broker.url)) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            channel.queue_declare("jobs.dead", durable=True, arguments={**FULL_AFTER_ONE, "x-max-length": 0})
            channel.queue_declare("jobs", durable=True, arguments={"x-queue-type": "quorum", **TO_DEAD, **advised})
            for body in (b"1", b"2", b"3"):
                channel.basic_publish("", "jobs", body, pika.BasicProperties(delivery_mode=2))
                channel.basic_reject(until(lambda: channel.basic_get("jobs")[0]).delivery_tag, requeue=False)
            channel.basic_publish("", "jobs", b"not persistent")
            channel.queue_delete("jobs.dead")
            channel.queue_declare("jobs.dead", durable=True)
        broker.nodes[0].kill()
        broker.nodes[0].restart()
        with pika.BlockingConnection(pika.URLParameters(broker.url)) as connection:
            channel = connection.channel()
            missing = {b"1", b"2", b"3"}
            while missing:
                missing.discard(take(channel, "jobs.dead"))
            assert take(channel, "jobs") == b"not persistent"


@on_the_broker
class TestTheWorkers:
    def test_no_field_value_corrupts_the_ledger_or_blocks_the_queue(self, url, channel):
        values = [None, True, 1.5, float("nan"), "\ud800", [], {}, 2**63 - 9, -(2**70)]
        good = {"id": "good", "a": 2, "b": 3}
        bad = [json.dumps({**good, field: value}) for field in good for value in values] + ["[" * 100_000, ""]
        channel.queue_declare("jobs.dead", durable=True)
        channel.queue_declare("jobs", durable=True, arguments=TO_DEAD)
        for body in (*bad, json.dumps(good)):
            channel.basic_publish("", "jobs", body)
        with Redis().start(external=False) as server, redis.Redis.from_url(server.url) as store:
            with running(f"{cell('12', 'x-12-1')}\nworker({url!r}, {server.url!r}, 'jobs')") as worker:
                until(lambda: worker.poll() or (store.get("total") and depth(channel, "jobs.dead") == len(bad)))
            assert (store.hgetall("sums"), store.get("total")) == ({b"good": b"5"}, b"5")

    def test_a_foreign_retries_header_does_not_block_the_queue(self, url, channel):
        for queue in ("jobs", "jobs.dead"):
            channel.queue_declare(queue, durable=True)
        for value in ("many", None, -7):
            channel.basic_publish("", "jobs", b"job", pika.BasicProperties(headers={"retries": value}))
        with running(f"{cell('12', 'x-12-2')}\nretrying_worker({url!r}, 'jobs', [1], lambda *_: 1 / 0)") as worker:
            until(lambda: worker.poll() or depth(channel, "jobs.dead") == 3)
            assert worker.poll() is None

    @pytest.mark.long
    def test_an_invoice_outlasts_an_outage_and_a_bad_one_is_dead_lettered(self, broker, tmp_path):
        attempts = tmp_path / "attempts"
        dead_lettering = {**TO_DEAD, "x-dead-letter-routing-key": "invoices.dead"}
        with contextlib.ExitStack() as stack:
            ledger, backend = (stack.enter_context(Redis().start(external=False)) for _ in range(2))
            parameters = pika.URLParameters(broker.url + "?heartbeat=0")
            channel = stack.enter_context(pika.BlockingConnection(parameters)).channel()
            channel.queue_declare("invoices.dead", durable=True)
            (tmp_path / "ledger.py").write_text(f"""{cell("13", "x-13-1")}
import kombu
def read(invoice):
    print(invoice, file=open({str(attempts)!r}, "a"), flush=True)
    return int(invoice)
app = application({broker.url!r}, {ledger.url!r}, read)
app.conf.task_queues = [kombu.Queue("celery", queue_arguments={dead_lettering!r})]
""")
            stack.enter_context(CeleryWorkers(tmp_path / "ledger.py", broker=broker, backend=backend, nodes=1))
            ledger.nodes[0].kill()
            for invoice in ("7", "unreadable"):
                headers = {"task": "book", "id": invoice}
                properties = pika.BasicProperties("application/json", "utf-8", headers)
                channel.basic_publish("", "celery", json.dumps([[invoice], {}, {}]), properties)
            until(lambda: attempts.read_text().count("7") >= 3, errors=(FileNotFoundError,))
            ledger.nodes[0].restart()
            store = stack.enter_context(redis.Redis.from_url(ledger.url))
            assert until(lambda: store.get("total")) == b"7"
            assert b"unreadable" in take(channel, "invoices.dead")

    @pytest.mark.long
    def test_a_wrong_password_stops_the_worker_and_keeps_the_invoice(self, broker):
        with contextlib.ExitStack() as stack:
            ledger = stack.enter_context(Redis().start(external=False))
            store = stack.enter_context(redis.Redis.from_url(ledger.url))
            store.config_set("requirepass", "another password")
            source = f"""{cell("13", "x-13-1")}
app = application({broker.url!r}, {ledger.url!r}, int)
app.conf.task_default_queue = "unpaid"
app.send_task("book", ["7"])
app.worker_main(["worker", "--concurrency=1", "--without-mingle", "--without-gossip"])
"""
            stack.enter_context(running(source)).wait(LIMIT_S)
            channel = stack.enter_context(pika.BlockingConnection(pika.URLParameters(broker.url))).channel()
            assert b'"7"' in take(channel, "unpaid")


def test_an_isolated_redis_primary_admits_it_with_wait_and_min_replicas():
    with Redis(nodes=3).start(external=False) as cluster:
        for sentinel in cluster.sentinels:
            sentinel.kill()
        primary, *replicas = cluster.nodes
        for replica in replicas:
            replica.pause()
        with redis.Redis.from_url(primary.url) as client:
            assert client.pipeline(transaction=False).set("x", 1).wait(2, 100).execute() == [True, 0]
            client.config_set("min-replicas-to-write", 1, "min-replicas-max-lag", 1)
            with pytest.raises(redis.ResponseError, match="NOREPLICAS"):
                until(lambda: not client.set("x", 2))


def test_the_cdc_relay_skips_no_change_wherever_it_crashes():
    transactions = [["a", "b", "c"], ["d"], ["e", "order-3"]]
    orders = [order for transaction in transactions for order in transaction]
    with Etcd().start(external=False) as server:
        names = executed(
            "14", "cdc-run", etcd_cluster=server, time=time, read=etcd.read, changes=etcd.changes, write_new=write_new
        )
        _, start = etcd.read(server.url, "cdc/")
        for transaction in transactions:
            write_new(server.url, {f"cdc/{order}": "paid" for order in transaction})
        for order in orders:
            names.update(prefix="cdc/", published=[])
            names["tail_changes"](names["tail_changes"](start, crash_after=order))
            assert list(dict.fromkeys(names["published"])) == orders


def test_a_watch_on_a_partitioned_member_ends_only_if_it_requires_a_leader():
    with Etcd(nodes=3, partitions=True).start() as cluster:
        member, *others = cluster.nodes
        revision = until(lambda: etcd.put(member.url, "a/x", "old"), errors=(OSError,))

        def established(**options):
            watch = etcd.changes(member.url, "a/", revision, idle_timeout_s=LIMIT_S, **options)
            next(watch)
            return watch

        ordinary_watch = until(established, errors=(OSError,))
        watch = until(lambda: established(require_leader=True), errors=(OSError,))
        cluster.partition([[member], others])
        with pytest.raises(ConnectionError, match="no leader"):
            list(watch)
        cluster.heal()
        until(lambda: etcd.put(others[0].url, "a/x", "new"), errors=(OSError,))
        assert "new" in (value for _, _, value in ordinary_watch)


@pytest.mark.long
def test_both_candidates_survive_failovers_of_etcd():
    resigning = threading.Event()

    def work():
        return None if resigning.wait(0.1) else str(time.monotonic())

    def wait_for_a_new_schedule(url):
        now = time.monotonic()
        until(lambda: float(etcd.get(url, "schedule") or 0) > now, errors=(OSError,))

    with Etcd(nodes=3).start(external=False) as cluster, ThreadPoolExecutor() as threads:
        lead = executed("09", "x-09-2")["lead"]
        candidates = [threads.submit(lead, node.url, node.name, work) for node in cluster.nodes[:2]]
        try:
            wait_for_a_new_schedule(cluster.url)
            for _ in range(3):
                leader = cluster.leader(timeout_s=LIMIT_S)
                leader.kill()
                wait_for_a_new_schedule(cluster.url)
                leader.restart()
            assert [candidate.result() for candidate in candidates if candidate.done()] == []
        finally:
            resigning.set()
