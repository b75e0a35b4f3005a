async def subscriber(nc, prefix, handle, ready, stop):
    subscription = await nc.subscribe(f"{prefix}.>", cb=handle)
    await nc.flush()
    await nc.flush()
    ready()
    await stop.wait()
    await subscription.unsubscribe()
