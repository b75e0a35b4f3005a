"""The wait is limited around the request, which has a limit of its own of half a second."""

import asyncio
import json

import nats


async def serve(nc, subject, compute):
    async def answer(message):
        try:
            request = json.loads(message.data)
            data = json.dumps({"sum": compute(request["numbers"])})
        except Exception as error:
            data = json.dumps({"error": repr(error)})
        await message.respond(data.encode())

    subscription = await nc.subscribe(subject, queue="workers", cb=answer)
    await nc.flush()
    await nc.flush()
    return subscription


async def ask(nc, subject, numbers, timeout_s):
    data = json.dumps({"numbers": numbers}).encode()
    try:
        message = await asyncio.wait_for(nc.request(subject, data), timeout_s)
    except nats.errors.NoRespondersError:
        return "nobody", None
    except asyncio.TimeoutError:
        return "unknown", None
    reply = json.loads(message.data)
    if "error" in reply:
        return "failed", reply["error"]
    return "done", reply["sum"]
