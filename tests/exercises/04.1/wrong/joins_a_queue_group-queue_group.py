"""Joins a queue group, so subscribers share the messages. Breaks 'each of several such subscribers gets them
all'."""


async def subscriber(nc, prefix, handle, ready, stop):
    subscription = await nc.subscribe(f"{prefix}.>", queue="subscribers", cb=handle)
    await nc.flush()
    await nc.flush()
    ready()
    await stop.wait()
    await subscription.drain()
