"""Starts a task for each message, so calls of handle overlap. Breaks 'one after the other'."""

import asyncio


async def subscriber(nc, prefix, handle, ready, stop):
    tasks = []

    async def start(message):
        tasks.append(asyncio.create_task(handle(message)))

    subscription = await nc.subscribe(f"{prefix}.>", cb=start)
    await nc.flush()
    await nc.flush()
    ready()
    await stop.wait()
    await subscription.drain()
    await asyncio.gather(*tasks)
