"""One, two and three tokens below the prefix are subscribed to; there are deeper subjects."""

import asyncio


async def subscriber(nc, prefix, handle, ready, stop):
    lock = asyncio.Lock()

    async def in_turn(message):
        async with lock:
            await handle(message)

    subscriptions = [await nc.subscribe(prefix + depth * ".*", cb=in_turn) for depth in (1, 2, 3)]
    await nc.flush()
    await nc.flush()  # the first ping may overtake the subscription
    ready()
    await stop.wait()
    for subscription in subscriptions:
        await subscription.drain()
