"""Lesson 04's advice on NATS loses no event, one rule at a time and as a whole."""

import asyncio
import contextlib
import functools

import nats
import pytest
from nats.js.api import ConsumerConfig
from nats.js.errors import APIError

from labsupport import Nats
from tests.lessons.advice import nats_billing
from tests.support.waiting import LIMIT_S


def in_event_loop(test):
    @functools.wraps(test)
    def run(**arguments):
        asyncio.run(test(**arguments))

    return run


@pytest.fixture
def server():
    with Nats().start(external=False) as started:
        yield started


@contextlib.asynccontextmanager
async def jetstream(server, **settings):
    """Yield a JetStream context for a server that has the stream SHOP."""
    async with await nats.connect(server.url) as nc:
        js = nc.jetstream(timeout=LIMIT_S)
        await js.add_stream(name="SHOP", subjects=["shop.>"], **settings)
        yield js


async def eventually(condition):
    async def wait():
        while not await nats_billing.retrying(condition, []):
            await asyncio.sleep(0.05)

    await asyncio.wait_for(wait(), LIMIT_S)


async def stored(js, stream="SHOP"):
    return (await js.stream_info(stream)).state.messages


@pytest.mark.parametrize(("message_id", "expected"), [("order-4", 1), ("order-4-{event}", 2)])
@in_event_loop
async def test_a_cancellation_is_stored_only_if_the_id_names_the_event(server, message_id, expected):
    async with jetstream(server) as js:
        for event in ("placed", "canceled", "canceled"):
            await js.publish(f"shop.{event}", b"order 4", headers={"Nats-Msg-Id": message_id.format(event=event)})
        assert await stored(js) == expected


@pytest.mark.parametrize("keeps_id", [True, False])
@in_event_loop
async def test_a_message_that_is_moved_back_is_stored_only_without_its_id(server, keeps_id):
    async with jetstream(server) as js:
        await js.publish("shop.placed", b"order 4", headers={"Nats-Msg-Id": "order-4-placed"})
        worker = await js.pull_subscribe("shop.>", durable="worker")
        [message] = await worker.fetch(timeout=LIMIT_S)
        await message.term()
        await js.publish(message.subject, message.data, headers=message.headers if keeps_id else None)
        assert await stored(js) == (1 if keeps_id else 2)


@pytest.mark.parametrize("retention", ["limits", "workqueue", "interest"])
@in_event_loop
async def test_an_ack_makes_room_in_a_full_stream_unless_its_retention_is_limits(server, retention):
    async with jetstream(server, retention=retention, max_bytes=1500, discard="new") as js:
        worker = await js.pull_subscribe("shop.>", durable="worker")
        await js.publish("shop.placed", bytes(1000))
        [message] = await worker.fetch(timeout=LIMIT_S)
        await message.ack_sync(timeout=LIMIT_S)

        if retention == "limits":
            with pytest.raises(APIError, match="maximum bytes exceeded"):
                await js.publish("shop.placed", bytes(1000))
            await js.purge_stream("SHOP", seq=(await worker.consumer_info()).ack_floor.stream_seq + 1)

        async def is_empty():
            return await stored(js) == 0

        await eventually(is_empty)
        assert (await js.publish("shop.placed", bytes(1000))).seq == 2


@pytest.mark.parametrize(("max_deliver", "next_order"), [(5, b"after the outage"), (None, b"during the outage")])
@in_event_loop
async def test_an_order_outlasts_an_outage_only_without_max_deliver(server, max_deliver, next_order):
    async with jetstream(server) as js:
        config = ConsumerConfig(max_deliver=max_deliver, max_ack_pending=1)
        worker = await js.pull_subscribe("shop.>", durable="worker", config=config)
        await js.publish("shop.placed", b"during the outage")
        for _ in range(5):
            [message] = await worker.fetch(timeout=LIMIT_S)
            await message.nak(delay=0.01)
        await js.publish("shop.placed", b"after the outage")
        [message] = await worker.fetch(timeout=LIMIT_S)
        assert message.data == next_order


@in_event_loop
async def test_only_add_consumer_changes_an_existing_consumer(server):
    async with jetstream(server) as js:
        await js.pull_subscribe("shop.>", durable="worker")
        worker = await js.pull_subscribe("shop.>", durable="worker", config=ConsumerConfig(ack_wait=300))
        config = (await worker.consumer_info()).config
        assert config.ack_wait == 30
        await js.add_consumer("SHOP", config.evolve(ack_wait=300))
        assert (await worker.consumer_info()).config.ack_wait == 300


@pytest.mark.parametrize("passes_whole_config", [False, True])
@in_event_loop
async def test_add_consumer_keeps_the_subject_filter_only_with_the_whole_configuration(server, passes_whole_config):
    async with jetstream(server, retention="interest") as js:
        worker = await js.pull_subscribe("shop.placed", durable="worker")
        if passes_whole_config:
            config = (await worker.consumer_info()).config
            config.ack_wait = 60
            await js.add_consumer("SHOP", config)
        else:
            await js.add_consumer("SHOP", durable_name="worker", ack_wait=60)
        await js.publish("shop.placed", b"order 4")
        config = (await worker.consumer_info()).config
        assert (config.ack_wait, config.filter_subject) == (60, "shop.placed" if passes_whole_config else None)
        assert await stored(js) == (1 if passes_whole_config else 0)


@pytest.mark.parametrize("sets_aside", [False, True])
@in_event_loop
async def test_a_thousand_failing_orders_block_a_healthy_one_unless_they_are_set_aside(server, sets_aside):
    async with jetstream(server) as js:
        await js.add_stream(name="DEAD", subjects=["dead"])
        worker = await js.pull_subscribe("shop.>", durable="worker")
        await asyncio.gather(*(js.publish("shop.placed", b"failing") for _ in range(1000)))
        await js.publish("shop.placed", b"healthy")

        async def fail(message):
            if sets_aside and message.metadata.num_delivered > 1:
                await nats_billing.set_aside(js, message)
            else:
                await message.nak(delay=0.01 if message.metadata.num_delivered == 1 else 3600)

        failures = 0
        healthy = []
        while failures < 2000 or (sets_aside and not healthy):
            messages = await worker.fetch(batch=max(1, min(100, 2000 - failures)), timeout=LIMIT_S)
            healthy += [message for message in messages if message.data == b"healthy"]
            failing = [message for message in messages if message.data == b"failing"]
            await asyncio.gather(*map(fail, failing))
            failures += len(failing)

        if sets_aside:
            assert await stored(js, "DEAD") == 1000
        else:
            with pytest.raises(asyncio.TimeoutError):
                await worker.fetch(timeout=0.3)
            info = await worker.consumer_info()
            assert (healthy, info.num_ack_pending, info.num_pending) == ([], 1000, 1)


@pytest.mark.parametrize(("drain_timeout_s", "job_s", "expected"), [(0.1, 3600, 0), (LIMIT_S, 0.1, 3)])
@in_event_loop
async def test_a_drain_discards_what_outlasts_its_timeout(server, drain_timeout_s, job_s, expected):
    handled = []
    errors = []

    async def handle(message):
        await asyncio.sleep(job_s)
        handled.append(message)

    async def record(error):
        errors.append(type(error))

    nc = await nats.connect(server.url, drain_timeout=drain_timeout_s, error_cb=record)
    await nc.subscribe("jobs", cb=handle)
    for _ in range(3):
        await nc.publish("jobs", b"job")
    await nc.flush()
    await nc.flush()
    await nc.drain()
    assert len(handled) == expected
    assert errors == ([] if expected else [nats.errors.DrainTimeoutError])


@in_event_loop
async def test_a_restarted_work_queue_stores_the_retry_of_a_consumed_message_again(server):
    headers = {"Nats-Msg-Id": "order-4-placed"}
    async with jetstream(server, retention="workqueue") as js:
        await js.publish("shop.placed", b"order 4", headers=headers)
        worker = await js.pull_subscribe("shop.>", durable="worker")
        [message] = await worker.fetch(timeout=LIMIT_S)
        await message.ack_sync(timeout=LIMIT_S)

        async def is_empty():
            return await stored(js) == 0

        await eventually(is_empty)
    server.nodes[0].terminate()
    server.nodes[0].restart()
    async with jetstream(server, retention="workqueue") as js:
        assert not (await js.publish("shop.placed", b"order 4", headers=headers)).duplicate


class Crash(Exception):
    """Ends a worker between its update and its acknowledgement."""


class Shop:
    """The billing program on a cluster, with a pricing service and a worker that can fail."""

    def __init__(self, cluster, js, errors):
        self.cluster = cluster
        self.js = js
        self.errors = errors
        self.amounts = {}
        self.pricing_is_down = False
        self.hangs_once = {"order-2-placed"}
        self.crashes_once = {"order-3-placed"}

    async def price(self, event):
        if self.pricing_is_down:
            raise ConnectionError
        if event["id"] in self.hangs_once:
            self.hangs_once.remove(event["id"])
            await asyncio.Event().wait()
        return event["amount"]

    def before_ack(self, event):
        if event["id"] in self.crashes_once:
            self.crashes_once.remove(event["id"])
            raise Crash

    async def supervise_worker(self):
        while True:
            with contextlib.suppress(Crash):
                await nats_billing.work(self.cluster.urls, self.price, self.before_ack, self.errors)

    async def publish(self, orders, kind="placed", amount=10):
        for order in orders:
            self.amounts[f"order-{order}-{kind}"] = amount
            await nats_billing.publish(self.js, order, kind, amount, self.errors)

    async def is_idle(self):
        return await stored(self.js, "ORDERS") == 0

    async def move_valid_messages_back(self):
        dead = await self.js.pull_subscribe("dead", durable="operator", stream="DEAD")
        while await stored(self.js, "DEAD"):
            [message] = await dead.fetch()
            if message.data != b"{":
                await self.js.publish("orders.again", message.data)
            await message.ack_sync()


@pytest.mark.long
@in_event_loop
async def test_a_program_that_follows_all_the_advice_bills_every_event_once():
    errors = []
    with Nats(nodes=3, partitions=True).start(external=False) as cluster:
        async with await nats_billing.connect(cluster.urls, errors) as nc:
            js = nc.jetstream()
            await nats_billing.create_streams(js, errors)
            shop = Shop(cluster, js, errors)
            worker = asyncio.create_task(shop.supervise_worker())

            # One job hangs, one crashes its worker, one is malformed, and an order is canceled.
            await shop.publish([1, 1, 2, 3])
            await nats_billing.retrying(lambda: js.publish("orders.placed", b"{"), errors)
            await shop.publish([1], kind="canceled", amount=-10)
            await eventually(shop.is_idle)
            assert not shop.hangs_once and not shop.crashes_once

            # The pricing service stays down until the stream is full and valid orders have been set aside.
            async def has_overflowed():
                is_full = any("maximum bytes exceeded" in str(error) for error in errors)
                return is_full and await stored(js, "DEAD") > 5

            shop.pricing_is_down = True
            publishing = asyncio.create_task(shop.publish(range(10, 50)))
            await eventually(has_overflowed)
            shop.pricing_is_down = False
            await publishing
            await eventually(shop.is_idle)

            # The stream's leader is isolated until another has been elected.
            leader = await asyncio.to_thread(cluster.leader, "ORDERS", LIMIT_S)
            cluster.partition([[leader]])
            publishing = asyncio.create_task(shop.publish(range(50, 70)))

            async def has_new_leader():
                return await asyncio.to_thread(cluster.leader, "ORDERS", LIMIT_S) is not leader

            await eventually(has_new_leader)
            cluster.heal()
            await publishing
            await eventually(shop.is_idle)

            # An operator moves the valid orders back.
            await asyncio.wait_for(nats_billing.retrying(shop.move_valid_messages_back, errors), LIMIT_S)
            await eventually(shop.is_idle)

            async def is_billed():
                account, _ = await nats_billing.read_account(await js.key_value("accounts"))
                return account if set(account["events"]) == set(shop.amounts) else None

            await eventually(is_billed)
            account = await nats_billing.retrying(is_billed, errors)
            worker.cancel()
            await asyncio.wait([worker])
    assert account["total"] == sum(shop.amounts.values())
