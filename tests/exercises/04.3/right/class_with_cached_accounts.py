"""A class caches each account with its revision and reads it anew only when a write is refused; orders becomes a
mapping from id to amount. One ticker keeps the current message alive."""

import asyncio
import json

import nats
from nats.js.api import AckPolicy, ConsumerConfig
from nats.js.errors import KeyWrongLastSequenceError


async def next_message(consumer):
    while True:
        try:
            return (await consumer.fetch(1, timeout=5))[0]
        except nats.errors.TimeoutError:
            continue  # nothing new yet


class Biller:
    def __init__(self, accounts):
        self.accounts, self.cache, self.current = accounts, {}, None

    async def tick(self, every_s):
        while True:
            await asyncio.sleep(every_s)
            if self.current is not None:
                await self.current.in_progress()

    async def add(self, name, order_id, amount):
        while True:
            if name not in self.cache:
                entry = await self.accounts.get(name)
                self.cache[name] = json.loads(entry.value), entry.revision
            account, revision = self.cache[name]
            booked = dict(account["orders"])
            if order_id in booked:
                return
            new = {"total": account["total"] + amount, "orders": booked | {order_id: amount}}
            try:
                self.cache[name] = new, await self.accounts.update(name, json.dumps(new).encode(), last=revision)
            except KeyWrongLastSequenceError:
                del self.cache[name]


async def billing(nc, price, ack_wait_s):
    js = nc.jetstream()
    await js.add_consumer(
        "ORDERS",
        ConsumerConfig(
            durable_name="billing", filter_subject="orders.*", ack_policy=AckPolicy.EXPLICIT, ack_wait=ack_wait_s
        ),
    )
    consumer = await js.pull_subscribe_bind("billing", stream="ORDERS")
    biller = Biller(await js.key_value("accounts"))
    ticker = asyncio.create_task(biller.tick(ack_wait_s / 4))
    try:
        while True:
            message = biller.current = await next_message(consumer)
            order = json.loads(message.data)
            await biller.add(order["account"], str(order["id"]), await price(order))
            biller.current = None
            await message.ack()
    finally:
        ticker.cancel()
