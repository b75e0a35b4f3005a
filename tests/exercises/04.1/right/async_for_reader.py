"""A reader task loops over subscription.messages. The drain ends the loop, and the reader is awaited so that the
last message is finished."""

import asyncio


async def read_all(subscription, handle):
    async for message in subscription.messages:
        await handle(message)


async def subscriber(nc, prefix, handle, ready, stop):
    subscription = await nc.subscribe(".".join([prefix, ">"]))
    reader = asyncio.create_task(read_all(subscription, handle))
    await nc.flush()
    await nc.flush()
    ready()
    await stop.wait()
    await nc.flush()
    await subscription.drain()
    await reader
