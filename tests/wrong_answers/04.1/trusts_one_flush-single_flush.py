"""Flushes only once, and that ping goes ahead of the SUB. Breaks 'call ready() when the server surely knows of your
subscription'."""


async def subscriber(nc, prefix, handle, ready, stop):
    subscription = await nc.subscribe(f"{prefix}.>", cb=handle)
    await nc.flush()
    ready()
    await stop.wait()
    await subscription.drain()
