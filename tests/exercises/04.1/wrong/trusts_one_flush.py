"""one flush() is a round trip (the lesson says that this client may send the PING ahead of the SUB)"""


async def subscriber(nc, prefix, handle, ready, stop):
    sub = await nc.subscribe(f"{prefix}.>", cb=handle)
    await nc.flush()
    ready()
    await stop.wait()
    await sub.drain()
