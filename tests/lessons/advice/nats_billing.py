"""A publisher and a billing worker that follow all of lesson 04's advice, with JetStream's default timings."""

import asyncio
import json

import nats
from nats.js.errors import KeyNotFoundError

SUSPICIOUS_DELIVERIES = 5
JOB_TIMEOUT_S = 10
BROKER_ERRORS = (nats.errors.Error, asyncio.TimeoutError)


async def connect(urls, errors):
    async def record(error):
        errors.append(error)

    return await nats.connect(urls, max_reconnect_attempts=-1, ping_interval=5, error_cb=record)


async def retrying(request, errors):
    while True:
        try:
            return await request()
        except BROKER_ERRORS as error:
            errors.append(error)
            await asyncio.sleep(0.2)


async def create_streams(js, errors):
    settings = {"num_replicas": 3, "retention": "workqueue", "discard": "new"}
    await retrying(lambda: js.add_stream(name="ORDERS", subjects=["orders.*"], max_bytes=2000, **settings), errors)
    await retrying(lambda: js.add_stream(name="DEAD", subjects=["dead"], max_bytes=100_000, **settings), errors)
    await retrying(lambda: js.create_key_value(bucket="accounts", replicas=3), errors)


async def publish(js, order, kind, amount, errors):
    event_id = f"order-{order}-{kind}"
    payload = json.dumps({"id": event_id, "amount": amount}).encode()
    await retrying(lambda: js.publish(f"orders.{kind}", payload, headers={"Nats-Msg-Id": event_id}), errors)


async def read_account(accounts):
    try:
        entry = await accounts.get("ann")
    except KeyNotFoundError:
        return {"total": 0, "events": []}, 0
    return json.loads(entry.value), entry.revision


async def bill(accounts, event, price):
    amount = await price(event)
    account, revision = await read_account(accounts)
    if event["id"] not in account["events"]:
        account["total"] += amount
        account["events"].append(event["id"])
        await accounts.update("ann", json.dumps(account).encode(), last=revision)


async def report_progress(message):
    while True:
        await message.in_progress()
        await asyncio.sleep(1)


async def set_aside(js, message):
    await js.publish("dead", message.data)
    await message.term()


async def handle(js, accounts, message, price, before_ack):
    try:
        event = json.loads(message.data)
    except ValueError:
        await set_aside(js, message)
        return
    if message.metadata.num_delivered > SUSPICIOUS_DELIVERIES:
        await set_aside(js, message)
        return

    progress = asyncio.create_task(report_progress(message))
    try:
        await asyncio.wait_for(bill(accounts, event, price), JOB_TIMEOUT_S)
    except (ConnectionError, *BROKER_ERRORS):
        await message.nak(delay=1)
        return
    finally:
        progress.cancel()
    before_ack(event)
    await message.ack()


async def work(urls, price, before_ack, errors):
    async with await connect(urls, errors) as nc:
        js = nc.jetstream()
        accounts = await retrying(lambda: js.key_value("accounts"), errors)
        orders = await retrying(lambda: js.pull_subscribe("orders.*", durable="billing", stream="ORDERS"), errors)

        async def handle_next():
            for message in await orders.fetch(batch=1):
                await handle(js, accounts, message, price, before_ack)

        while True:
            await retrying(handle_next, errors)
