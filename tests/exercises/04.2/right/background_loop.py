"""The subscription has no handler: a background task loops over its messages and answers them. ask uses an old-
style request."""

import asyncio
import json

import nats

LOOPS = set()


async def answer_all(subscription, compute):
    async for message in subscription.messages:
        try:
            request = json.loads(message.data.decode())
            answer = {"sum": compute(request["numbers"])}
        except Exception as error:
            answer = {"error": f"cannot do that: {error!r}"}
        if message.reply:
            await message.respond(json.dumps(answer).encode())


async def serve(nc, subject, compute):
    subscription = await nc.subscribe(subject, queue="calculators")
    task = asyncio.create_task(answer_all(subscription, compute))
    LOOPS.add(task)
    task.add_done_callback(LOOPS.discard)
    await nc.flush()
    await nc.flush()
    return subscription


async def ask(nc, subject, numbers, timeout_s):
    payload = json.dumps(dict(numbers=numbers)).encode()
    try:
        reply = await nc.request(subject, payload, timeout=timeout_s, old_style=True)
    except nats.errors.NoRespondersError:
        return "nobody", ""
    except nats.errors.TimeoutError:
        return "unknown", ""
    answer = json.loads(reply.data)
    if "sum" in answer:
        return "done", answer["sum"]
    return "failed", answer["error"]
