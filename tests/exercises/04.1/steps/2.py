async def subscriber(nc, prefix, handle, ready, stop):
    """Handle all messages below `prefix` until `stop` is set."""
    subscription = await nc.subscribe(f"{prefix}.>", cb=handle)
    await nc.flush()
    await nc.flush()
    ready()
    await stop.wait()
    # Stage 3: No message that the server has already sent is lost.
