async def subscriber(nc, prefix, handle, ready, stop):
    """Handle all messages below `prefix` until `stop` is set."""
    subscription = await nc.subscribe(f"{prefix}.>", cb=handle)
    # Stage 2: Wait until the server has registered the subscription.
    ready()
    await stop.wait()
    # Stage 3: Handle the remaining messages.
