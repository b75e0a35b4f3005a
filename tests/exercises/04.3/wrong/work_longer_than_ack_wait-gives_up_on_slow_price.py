"""Cuts price off shortly before the ack wait ends and hands the order back with nak(). Breaks 'an order may be
priced again, but not because its price is slow'."""

import asyncio
import json

import nats
from nats.js.api import ConsumerConfig
from nats.js.errors import KeyWrongLastSequenceError


async def next_message(consumer):
    while True:
        try:
            return (await consumer.fetch(1, timeout=5))[0]
        except nats.errors.TimeoutError:
            continue  # nothing new yet


async def book(accounts, order, amount):
    while True:
        entry = await accounts.get(order["account"])
        account = json.loads(entry.value)
        if order["id"] in account["orders"]:
            return
        account["total"] += amount
        account["orders"].append(order["id"])
        try:
            await accounts.update(order["account"], json.dumps(account).encode(), last=entry.revision)
            return
        except KeyWrongLastSequenceError:
            continue


async def billing(nc, price, ack_wait_s):
    js = nc.jetstream()
    accounts = await js.key_value("accounts")
    config = ConsumerConfig(ack_wait=ack_wait_s)
    consumer = await js.pull_subscribe("orders.*", durable="billing", stream="ORDERS", config=config)
    while True:
        message = await next_message(consumer)
        order = json.loads(message.data)
        try:
            amount = await asyncio.wait_for(price(order), ack_wait_s * 0.8)
        except asyncio.TimeoutError:
            await message.nak()
            continue
        await book(accounts, order, amount)
        await message.ack()
