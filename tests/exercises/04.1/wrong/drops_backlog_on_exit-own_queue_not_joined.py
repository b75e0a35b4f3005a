"""All messages are laid into a queue of its own, and nobody waits until that is empty."""

import asyncio


async def subscriber(nc, prefix, handle, ready, stop):
    messages = asyncio.Queue()

    async def work():
        while True:
            await handle(await messages.get())

    working = asyncio.create_task(work())
    subscription = await nc.subscribe(f"{prefix}.>", cb=messages.put)
    await nc.flush()
    await nc.flush()
    ready()
    await stop.wait()
    await subscription.drain()
    working.cancel()
