"""The callback only fills a queue of our own, which one worker task empties; None marks its end."""

import asyncio


async def subscriber(nc, prefix, handle, ready, stop):
    inbox = asyncio.Queue()

    async def collect(message):
        inbox.put_nowait(message)

    async def work():
        while (message := await inbox.get()) is not None:
            await handle(message)

    subscription = await nc.subscribe(prefix + ".>", cb=collect)
    for _ in range(2):
        await nc.flush()
    worker = asyncio.create_task(work())
    ready()
    await stop.wait()
    await subscription.drain()
    inbox.put_nowait(None)
    await worker
