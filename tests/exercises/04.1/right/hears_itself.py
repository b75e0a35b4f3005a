"""Its round trip is a message to itself; messages wait in a queue of its own, which it empties before it leaves."""

import asyncio


async def subscriber(nc, prefix, handle, ready, stop):
    messages, heard = asyncio.Queue(), asyncio.Event()

    async def work():
        while True:
            await handle(await messages.get())
            messages.task_done()

    async def on_echo(message):
        heard.set()

    working = asyncio.create_task(work())
    subscription = await nc.subscribe(f"{prefix}.>", cb=messages.put)
    echo = await nc.subscribe(nc.new_inbox(), cb=on_echo)
    await nc.publish(echo.subject, b"")
    await heard.wait()
    ready()
    await stop.wait()
    await subscription.drain()
    await messages.join()
    working.cancel()
