"""For an iterator a message is done when it is taken: the last one is cut off in the middle of handle."""

import asyncio


async def subscriber(nc, prefix, handle, ready, stop):
    subscription = await nc.subscribe(f"{prefix}.>")

    async def read():
        async for message in subscription.messages:
            await handle(message)

    reading = asyncio.create_task(read())
    await nc.flush()
    await nc.flush()  # the first ping may overtake the subscription
    ready()
    await stop.wait()
    await subscription.drain()
    reading.cancel()
