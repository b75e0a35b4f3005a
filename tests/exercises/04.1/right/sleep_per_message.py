"""Pauses after each message, so it works through a burst for seconds without any network traffic."""

import asyncio
import logging


async def subscriber(nc, prefix, handle, ready, stop):
    async def on_message(message):
        logging.info("received %s", message.subject)
        await handle(message)
        await asyncio.sleep(0.01)

    await nc.subscribe(prefix + ".>", cb=on_message)
    await nc.flush()
    await nc.flush()
    ready()
    while not stop.is_set():
        await asyncio.sleep(0.1)
    await nc.drain()
