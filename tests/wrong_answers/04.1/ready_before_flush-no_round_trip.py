"""Calls ready() as soon as subscribe() returns. Breaks 'call ready() when the server surely knows of your
subscription'."""


async def subscriber(nc, prefix, handle, ready, stop):
    subscription = await nc.subscribe(f"{prefix}.>", cb=handle)
    ready()
    await stop.wait()
    await subscription.drain()
