"""Subscribes to > and filters with startswith, so plant7.hall30 passes for plant7.hall3. Breaks 'and to nothing
else'."""


async def subscriber(nc, prefix, handle, ready, stop):
    async def if_ours(message):
        if message.subject.startswith(prefix):
            await handle(message)

    subscription = await nc.subscribe(">", cb=if_ours)
    await nc.flush()
    await nc.flush()
    ready()
    await stop.wait()
    await subscription.drain()
