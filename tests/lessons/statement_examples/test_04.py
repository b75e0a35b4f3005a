"""The examples in the statements of lesson 04 agree with the reference solutions, on a real server."""

import asyncio
import json
from unittest.mock import AsyncMock, Mock, patch

import pytest
from nats.aio.msg import Msg

from tests.lessons.statement_examples.solved_cell import reference
from tests.lessons.test_rpc_and_messaging_advice import with_jetstream
from tests.support.waiting import LIMIT_S

pytestmark = pytest.mark.long


@with_jetstream
async def test_the_subscriber_handles_the_subjects_below_its_prefix(nc, js):
    handle = AsyncMock()
    ready = asyncio.Event()
    stop = asyncio.Event()
    running = asyncio.create_task(reference("04.1").subscriber(nc, "plant7.hall3", handle, ready.set, stop))
    await ready.wait()
    for subject in ("plant7.hall3.heat", "plant7.hall3", "plant7.hall3.line2.speed"):
        await nc.publish(subject, b"")
    await nc.flush()
    stop.set()
    await running
    assert [one.args[0].subject for one in handle.await_args_list] == ["plant7.hall3.heat", "plant7.hall3.line2.speed"]


@with_jetstream
async def test_a_request_has_four_outcomes(nc, js):
    solution = reference("04.2")
    await solution.serve(nc, "add", Mock(side_effect=[6, TypeError("not a number")]))
    await nc.subscribe("silent")
    assert await solution.ask(nc, "add", [1, 2, 3], LIMIT_S) == ("done", 6)
    assert await solution.ask(nc, "add", [1, "two"], LIMIT_S) == ("failed", "not a number")
    assert (await solution.ask(nc, "empty", [1, 2, 3], LIMIT_S))[0] == "nobody"
    assert (await solution.ask(nc, "silent", [1, 2, 3], 0.1))[0] == "unknown"


@with_jetstream
async def test_a_redelivered_order_is_only_acknowledged(nc, js):
    async def price(order):
        return {"a1": 30, "a2": 12}[order["id"]]

    async def total():
        return json.loads((await accounts.get("ann")).value)["total"]

    accounts = await js.create_key_value(bucket="accounts")
    await accounts.put("ann", b'{"total": 0, "orders": []}')
    await js.add_stream(name="ORDERS", subjects=["orders.*"])
    for order_id in ("a1", "a2"):
        await js.publish("orders.new", json.dumps({"id": order_id, "account": "ann"}).encode())
    billing = reference("04.3").billing
    with patch.object(Msg, "ack", side_effect=InterruptedError), pytest.raises(InterruptedError):
        await billing(nc, price, 0.5)
    assert await total() == 30
    restarted = asyncio.create_task(billing(nc, price, 0.5))
    while (await js.consumer_info("ORDERS", "billing")).ack_floor.stream_seq < 2:
        await asyncio.sleep(0.05)
    restarted.cancel()
    assert await total() == 42
