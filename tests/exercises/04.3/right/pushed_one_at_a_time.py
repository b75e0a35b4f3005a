"""Another idiom: a durable push consumer with manual acks; its iterator instead of fetch."""

import asyncio
import json

import nats
from nats.js.api import ConsumerConfig


async def next_message(consumer):
    while True:
        try:
            return (await consumer.fetch(1, timeout=5))[0]
        except nats.errors.TimeoutError:
            continue  # nothing new yet


async def billing(nc, price, ack_wait_s):
    js = nc.jetstream()
    accounts = await js.key_value("accounts")
    while True:
        try:
            subscription = await js.subscribe(
                "orders.*",
                stream="ORDERS",
                durable="billing",
                manual_ack=True,
                config=ConsumerConfig(ack_wait=ack_wait_s, max_ack_pending=1),
            )
            break
        except nats.js.errors.Error:  # the server still thinks that the one who died is bound to it
            await asyncio.sleep(0.1)

    async def beat(message):
        while True:
            await asyncio.sleep(ack_wait_s / 4)
            await message.in_progress()

    async for message in subscription.messages:
        beating = asyncio.create_task(beat(message))
        order = json.loads(message.data)
        key = order["account"]
        entry = await accounts.get(key)
        account = json.loads(entry.value)
        if order["id"] not in account["orders"]:
            account["total"] += await price(order)
            account["orders"].append(order["id"])
            await accounts.update(key, json.dumps(account).encode(), last=entry.revision)
        beating.cancel()
        await message.ack()
