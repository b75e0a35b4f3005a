"""Subscribes to the bare prefix too, which is not below the prefix. Breaks 'and to nothing else'."""


async def subscriber(nc, prefix, handle, ready, stop):
    top = await nc.subscribe(prefix, cb=handle)
    subscription = await nc.subscribe(f"{prefix}.>", cb=handle)
    await nc.flush()
    await nc.flush()
    ready()
    await stop.wait()
    await subscription.drain()
    await top.drain()
