"""The round trip is a request to a fresh inbox on which nobody listens: it travels behind the SUB, so the server's
'no responders' proves that the subscription is known."""

import nats


async def server_has_caught_up(nc):
    try:
        await nc.request(nc.new_inbox(), b"", timeout=30)
    except nats.errors.NoRespondersError:
        pass


async def subscriber(nc, prefix, handle, ready, stop):
    async def on_message(message):
        await handle(message)

    subscription = await nc.subscribe(f"{prefix}.>", cb=on_message)
    await server_has_caught_up(nc)
    ready()
    await stop.wait()
    await server_has_caught_up(nc)
    await subscription.drain()
