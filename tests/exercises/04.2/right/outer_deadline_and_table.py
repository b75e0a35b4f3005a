"""ask keeps the time itself with asyncio.wait_for, and looks the outcome up in a table by the answer's only key."""

import asyncio
import json

import nats

OUTCOMES = {"sum": "done", "error": "failed"}


def reply_to(data, compute):
    try:
        return json.dumps({"sum": compute(json.loads(data)["numbers"])})
    except Exception as error:
        return json.dumps({"error": str(error) or repr(error)})


async def serve(nc, subject, compute):
    async def handler(message):
        await message.respond(reply_to(message.data, compute).encode())

    member = await nc.subscribe(subject, cb=handler, queue="q")
    await nc.flush()
    await nc.flush()
    return member


async def ask(nc, subject, numbers, timeout_s):
    request = nc.request(subject, json.dumps({"numbers": numbers}).encode(), timeout=timeout_s + 60)
    try:
        reply = await asyncio.wait_for(request, timeout_s)
    except nats.errors.NoRespondersError:
        return "nobody", "safe to ask again"
    except asyncio.TimeoutError:
        return "unknown", "it may have been done"
    [(key, value)] = json.loads(reply.data).items()
    return OUTCOMES[key], value
