"""Waits for stop for at most a minute."""

import asyncio
import contextlib


async def subscriber(nc, prefix, handle, ready, stop):
    """Handle all messages below `prefix` until `stop` is set."""
    subscription = await nc.subscribe(f"{prefix}.>", cb=handle)
    await nc.flush()
    await nc.flush()
    ready()
    with contextlib.suppress(asyncio.TimeoutError):
        await asyncio.wait_for(stop.wait(), 60)
    await subscription.drain()
    ### END SOLUTION
