"""No handler and no drain: it polls pending_msgs, and after stop makes a round trip and handles all that has
arrived by then."""

import asyncio


async def round_trip(nc):
    await nc.flush()
    await nc.flush()


async def subscriber(nc, prefix, handle, ready, stop):
    subscription = await nc.subscribe(f"{prefix}.>")
    await round_trip(nc)
    ready()
    while not stop.is_set():
        if subscription.pending_msgs:
            await handle(await subscription.next_msg(timeout=None))
        else:
            await asyncio.sleep(0.01)
    await round_trip(nc)  # what was on the wire is here now
    for _ in range(subscription.pending_msgs):
        await handle(await subscription.next_msg(timeout=None))
    await subscription.unsubscribe()
