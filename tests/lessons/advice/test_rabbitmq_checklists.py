"""A shop that follows all the advice on RabbitMQ applies each event exactly once, through one trouble after another."""

import contextlib
import json
import subprocess
import sys

import pytest

from labsupport import Etcd, RabbitMQ
from labsupport.lessons import catalogue
from labsupport.services import rabbitmq
from labsupport.services.etcd_client import put, read, write_new
from tests.lessons.advice import rabbitmq_shop
from tests.lessons.advice.rabbitmq_queues import DELIVERIES, advised_arguments, connect, count, declare, inspect
from tests.support.waiting import LIMIT_S, until

MAX_LENGTH = 5
DEFAULT_NET_TICKTIME_S = 60


class Part:
    """A process of the shop that uses one node of the broker."""

    def __init__(self, role, store, node, log):
        self.command = [sys.executable, "-u", "-m", rabbitmq_shop.__name__, role, store, node.url]
        self.log = log
        self.start()

    def start(self):
        with self.log.open("w") as output:
            self.process = subprocess.Popen(self.command, stdout=output, stderr=output, cwd=catalogue.SOLUTIONS.parent)

    def kill(self):
        self.process.kill()
        self.process.wait()

    def stop(self):
        self.process.terminate()
        assert self.process.wait(LIMIT_S) == 0, self.log.read_text()

    def expect(self, line, times=1):
        until(self.log.read_text, f"the line {line!r}", holds=lambda output: output.count(line) >= times)


class Shop:
    def __init__(self, broker, etcd, folder, cleanup):
        self.broker = broker
        self.etcd = etcd
        self.folder = folder
        self.cleanup = cleanup
        self.accepted = []
        queues = advised_arguments("pack")
        for delay_ms in rabbitmq_shop.DELAYS_MS:
            delaying = {"x-message-ttl": delay_ms, "x-dead-letter-routing-key": "pack"}
            queues[f"pack.retry.{delay_ms}"] = queues["pack"] | delaying
        queues["pack"]["x-max-length"] = MAX_LENGTH
        with connect(broker.url) as connection:
            declare(connection.channel(), queues)
        self.leader = broker.leader("pack")

    def start(self, role, node):
        part = Part(role, self.etcd.url, node, self.folder / f"{role}-{node.name}.log")
        self.cleanup.callback(part.kill)
        return part

    def accept(self, order, change="paid", trouble=None):
        event_id = f"{order}-{change}"
        event = json.dumps({"id": event_id, "trouble": trouble})
        assert write_new(self.etcd.url, {f"orders/{order}/{change}": "", f"outbox/{event_id}": event})
        self.accepted.append(event_id)

    def effects(self):
        return sorted(read(self.etcd.url, "effects/")[0].values())

    def wait_for_every_effect(self):
        until(self.effects, f"the effects of {self.accepted}", holds=lambda done: set(done) == set(self.accepted))

    def wait_for_an_empty_outbox(self):
        until(lambda: not read(self.etcd.url, "outbox/")[0], "an empty outbox")


def fill_the_queue(shop, relay):
    for number in range(3 * MAX_LENGTH):
        shop.accept(f"order-{number}")
    shop.accept("order-0", "canceled")
    relay.expect("the queue is full", times=2)


def restart_the_worker_while_etcd_is_down(shop, worker):
    shop.accept("order-in-an-outage")
    worker.kill()
    shop.wait_for_an_empty_outbox()
    shop.etcd.nodes[0].kill()
    for _ in range(DELIVERIES + 1):
        worker.kill()
        worker.start()
        worker.expect("waiting for etcd")
    shop.etcd.nodes[0].restart()
    shop.wait_for_every_effect()
    assert count(shop.broker, "pack.dead") == 0


def set_aside_failing_jobs(shop, worker):
    def supervise():
        if worker.process.poll() is not None:
            worker.start()
        return count(shop.broker, "pack.dead") == 3 and "order-valid-paid" in shop.effects()

    for trouble in ("crashes", "hangs", "raises"):
        shop.accept(f"order-that-{trouble}", trouble=trouble)
    shop.accept("order-valid")
    until(supervise, "three dead letters, and the valid job's effect")


def inspect_and_replay_the_dead_letters(shop):
    inspect(shop.broker, "pack.dead", times=4 * DELIVERIES)
    put(shop.etcd.url, "repaired", "yes")
    with connect(shop.broker.url) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        for _ in range(3):
            method, properties, body = until(lambda: channel.basic_get("pack.dead"), holds=lambda got: got[0])
            rabbitmq_shop.replay(channel, method.delivery_tag, properties, body)
    shop.wait_for_every_effect()


def isolate_the_leader_with_its_clients(shop):
    """Return the second relay and the second worker, which keep the shop running on the majority's side."""
    shop.broker.partition([[shop.leader]])
    for number in range(MAX_LENGTH):
        shop.accept(f"order-in-a-partition-{number}")
    other_node = next(node for node in shop.broker.nodes if node is not shop.leader)
    others = [shop.start(role, other_node) for role in ("relay", "work")]
    shop.wait_for_every_effect()
    shop.broker.heal()
    shop.accept("order-after-the-partition")
    shop.wait_for_every_effect()
    return others


@pytest.mark.long
def test_no_event_is_lost_or_applied_twice(tmp_path, monkeypatch):
    monkeypatch.setattr(rabbitmq, "NET_TICKTIME_S", DEFAULT_NET_TICKTIME_S)
    with contextlib.ExitStack() as cleanup:
        broker = cleanup.enter_context(RabbitMQ(nodes=3, partitions=True).start(external=False))
        etcd = cleanup.enter_context(Etcd().start(external=False))
        shop = Shop(broker, etcd, tmp_path, cleanup)

        relay = shop.start("relay", shop.leader)
        fill_the_queue(shop, relay)
        worker = shop.start("work", shop.leader)
        shop.wait_for_every_effect()
        restart_the_worker_while_etcd_is_down(shop, worker)
        set_aside_failing_jobs(shop, worker)
        inspect_and_replay_the_dead_letters(shop)
        others = isolate_the_leader_with_its_clients(shop)

        shop.wait_for_an_empty_outbox()
        until(lambda: count(broker, "pack") == 0, "the duplicates to be processed")
        for part in (relay, worker, *others):
            part.stop()
        assert shop.effects() == sorted(shop.accepted)
        assert count(broker, "pack.dead") == 0
