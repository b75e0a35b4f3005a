"""Sleeps 50 ms instead of making a round trip. Breaks 'no message is lost between ready() and stop, on a slow
network too'."""

import asyncio


async def subscriber(nc, prefix, handle, ready, stop):
    subscription = await nc.subscribe(f"{prefix}.>", cb=handle)
    await asyncio.sleep(0.05)  # time enough for the server
    ready()
    await stop.wait()
    await subscription.drain()
