"""Has a subscription for the next level and one for all below it: each calls the handler by itself."""


async def subscriber(nc, prefix, handle, ready, stop):
    near = await nc.subscribe(f"{prefix}.*", cb=handle)
    deep = await nc.subscribe(f"{prefix}.*.>", cb=handle)
    await nc.flush()
    await nc.flush()
    ready()
    await stop.wait()
    await near.drain()
    await deep.drain()
