"""Gives the backlog ten seconds."""

import asyncio
import contextlib


async def subscriber(nc, prefix, handle, ready, stop):
    """Handle all messages below `prefix` until `stop` is set."""
    subscription = await nc.subscribe(f"{prefix}.>", cb=handle)
    await nc.flush()
    await nc.flush()
    ready()
    await stop.wait()
    with contextlib.suppress(asyncio.TimeoutError):
        await asyncio.wait_for(subscription.drain(), 10)
    ### END SOLUTION
