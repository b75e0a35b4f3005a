"""Ends after a second without a message, which it measures with a module that it imports inside the function."""

import asyncio


async def subscriber(nc, prefix, handle, ready, stop):
    import time

    deadline = float("inf")

    async def on_message(message):
        nonlocal deadline
        deadline = float("inf")
        await handle(message)
        deadline = time.monotonic() + 1

    subscription = await nc.subscribe(f"{prefix}.>", cb=on_message)
    await nc.flush()
    await nc.flush()
    ready()
    while not stop.is_set() and time.monotonic() < deadline:
        await asyncio.sleep(0.05)
    await subscription.drain()
