"""every subscriber should name a queue group (then another member of it may get the message)"""


async def subscriber(nc, prefix, handle, ready, stop):
    sub = await nc.subscribe(f"{prefix}.>", queue="handlers", cb=handle)
    await nc.flush()
    await nc.flush()
    ready()
    await stop.wait()
    await sub.drain()
