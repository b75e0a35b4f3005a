"""Its round trip is a request that nobody can answer: it travels behind the subscription."""

from contextlib import asynccontextmanager, suppress

import nats
import nats.errors


async def server_is_up_to_date(nc):
    """A request travels behind the SUB, so its 'no responders' proves that the SUB was read."""
    with suppress(nats.errors.NoRespondersError):
        await nc.request(nc.new_inbox(), b"", timeout=30)


@asynccontextmanager
async def listening(nc, subject, handle):
    subscription = await nc.subscribe(subject, cb=handle)
    await server_is_up_to_date(nc)
    try:
        yield subscription
    finally:
        await subscription.drain()


async def subscriber(nc, prefix, handle, ready, stop):
    async with listening(nc, f"{prefix}.>", handle):
        ready()
        await stop.wait()
