"""Ten waiting messages should be enough; the client drops what finds no room."""


async def subscriber(nc, prefix, handle, ready, stop):
    subscription = await nc.subscribe(f"{prefix}.>", cb=handle, pending_msgs_limit=10)
    await nc.flush()
    await nc.flush()
    ready()
    await stop.wait()
    await subscription.drain()
