"""A request that nobody answers is its round trip, also when it leaves: then all is here that the server has sent."""

import contextlib

import nats


async def round_trip(nc):
    with contextlib.suppress(nats.errors.NoRespondersError):
        await nc.request(nc.new_inbox(), timeout=60)


async def subscriber(nc, prefix, handle, ready, stop):
    subscription = await nc.subscribe(f"{prefix}.>")
    await round_trip(nc)
    ready()
    while not stop.is_set():
        with contextlib.suppress(nats.errors.TimeoutError):
            await handle(await subscription.next_msg(timeout=0.1))
    await round_trip(nc)
    for _ in range(subscription.pending_msgs):
        await handle(await subscription.next_msg())
