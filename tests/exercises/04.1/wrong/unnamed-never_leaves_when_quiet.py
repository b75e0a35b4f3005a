"""Looks at stop when a message has come, so it never returns where none comes."""


async def subscriber(nc, prefix, handle, ready, stop):
    subscription = await nc.subscribe(f"{prefix}.>")
    await nc.flush()
    await nc.flush()
    ready()
    async for message in subscription.messages:
        await handle(message)
        if stop.is_set():
            break
    await subscription.drain()
    async for message in subscription.messages:
        await handle(message)
