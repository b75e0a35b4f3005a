"""Cancels its reader right after the drain, while handle is still busy with the last message. Breaks 'finish what
the server has already sent you'."""

import asyncio


async def subscriber(nc, prefix, handle, ready, stop):
    subscription = await nc.subscribe(f"{prefix}.>")

    async def read():
        async for message in subscription.messages:
            await handle(message)

    reader = asyncio.create_task(read())
    await nc.flush()
    await nc.flush()
    ready()
    await stop.wait()
    await subscription.drain()
    reader.cancel()
