"""After a second without a message nothing is read any more, and the function waits for stop."""

import asyncio


async def subscriber(nc, prefix, handle, ready, stop):
    subscription = await nc.subscribe(f"{prefix}.>")
    await nc.flush()
    await nc.flush()  # the first ping may overtake the subscription
    ready()
    while True:
        try:
            message = await subscription.next_msg(timeout=1)
        except asyncio.TimeoutError:
            break
        await handle(message)
    await stop.wait()
    await subscription.drain()
