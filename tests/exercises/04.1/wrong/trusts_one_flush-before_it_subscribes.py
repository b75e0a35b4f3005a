"""Flushes before it subscribes, which proves nothing of the subscription."""


async def subscriber(nc, prefix, handle, ready, stop):
    await nc.flush()
    await nc.flush()
    subscription = await nc.subscribe(f"{prefix}.>", cb=handle)
    ready()
    await stop.wait()
    await subscription.drain()
