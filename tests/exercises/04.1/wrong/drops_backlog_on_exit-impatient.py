"""Gives the drain one second and then leaves, so a slow handler or wire loses messages."""

import asyncio
import contextlib


async def subscriber(nc, prefix, handle, ready, stop):
    subscription = await nc.subscribe(f"{prefix}.>", cb=handle)
    await nc.flush()
    await nc.flush()
    ready()
    await stop.wait()
    with contextlib.suppress(asyncio.TimeoutError):
        await asyncio.wait_for(subscription.drain(), 1)
