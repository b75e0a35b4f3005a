"""Copies pending_msgs_limit=10 from the lesson, so a burst overflows. Breaks 'no message is lost between ready()
and stop'."""


async def subscriber(nc, prefix, handle, ready, stop):
    subscription = await nc.subscribe(f"{prefix}.>", cb=handle, pending_msgs_limit=10)
    await nc.flush()
    await nc.flush()
    ready()
    await stop.wait()
    await subscription.drain()
