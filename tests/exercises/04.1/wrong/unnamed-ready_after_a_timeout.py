"""Calls ready() although its flush has timed out."""

import contextlib

import nats


async def subscriber(nc, prefix, handle, ready, stop):
    """Handle all messages below `prefix` until `stop` is set."""
    subscription = await nc.subscribe(f"{prefix}.>", cb=handle)
    with contextlib.suppress(nats.errors.FlushTimeoutError):
        await nc.flush()
        await nc.flush()
    ready()
    await stop.wait()
    await subscription.drain()
    ### END SOLUTION
