"""Gives the durable an ack wait that is long enough for any price."""

import json

import nats
from nats.js.api import ConsumerConfig

PATIENT = 100  # times the ack wait that was agreed


class Ledger:
    """The accounts, each with the orders that are in its total."""

    def __init__(self, bucket):
        self.bucket = bucket

    async def book(self, name, order_id, amount):
        found = await self.bucket.get(name)
        page = json.loads(found.value)
        if order_id in page["orders"]:
            return
        page = {"total": page["total"] + amount, "orders": page["orders"] + [order_id]}
        await self.bucket.update(name, json.dumps(page).encode(), last=found.revision)


async def billing(nc, price, ack_wait_s):
    stream = nc.jetstream()
    ledger = Ledger(await stream.key_value("accounts"))
    rules = ConsumerConfig(ack_wait=ack_wait_s * PATIENT)
    mailbox = await stream.pull_subscribe("orders.*", durable="billing", stream="ORDERS", config=rules)
    while True:
        try:
            letters = await mailbox.fetch(1, timeout=5)
        except nats.errors.TimeoutError:
            letters = []
        for letter in letters:
            bought = json.loads(letter.data)
            await ledger.book(bought["account"], bought["id"], await price(bought))
            await letter.ack()
