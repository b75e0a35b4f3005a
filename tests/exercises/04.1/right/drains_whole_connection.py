"""Two flushes before ready(); at stop it drains the whole connection, as the lesson's slow subscriber does, which
finishes the messages and closes the client."""


async def subscriber(nc, prefix, handle, ready, stop):
    await nc.subscribe(subject="%s.>" % prefix, cb=handle)
    for _ in ("may overtake the SUB", "comes behind it"):
        await nc.flush(timeout=30)
    ready()
    await stop.wait()
    await nc.drain()
