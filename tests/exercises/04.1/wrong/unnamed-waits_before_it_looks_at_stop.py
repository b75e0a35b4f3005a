"""Looks at stop before it waits for a message, and not while it waits: when no more comes, it never returns."""

import asyncio


async def subscriber(nc, prefix, handle, ready, stop):
    arrived = asyncio.Queue()
    subscription = await nc.subscribe(f"{prefix}.>", cb=arrived.put)
    await nc.flush()
    await nc.flush()
    ready()
    while not stop.is_set():
        await handle(await arrived.get())
    await subscription.drain()
    while not arrived.empty():
        await handle(arrived.get_nowait())
