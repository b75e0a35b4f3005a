"""After stop it handles only what has reached the client, without a round trip. Breaks 'finish what the server has
already sent you' on a slow network."""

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
    while subscription.pending_msgs:
        await handle(await subscription.next_msg(timeout=None))
    await subscription.unsubscribe()
