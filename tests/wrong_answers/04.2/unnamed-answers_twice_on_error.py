"""Lacks a return after the error answer, so a failed request also gets a sum of None. Breaks 'each is answered
once'."""

import json

import nats


async def serve(nc, subject, compute):
    async def answer(message):
        total = None
        try:
            total = compute(json.loads(message.data)["numbers"])
        except Exception as error:
            await message.respond(json.dumps({"error": repr(error)}).encode())
        await message.respond(json.dumps({"sum": total}).encode())

    subscription = await nc.subscribe(subject, queue="workers", cb=answer)
    await nc.flush()
    await nc.flush()
    return subscription


async def ask(nc, subject, numbers, timeout_s):
    request = json.dumps({"numbers": numbers}).encode()
    try:
        message = await nc.request(subject, request, timeout=timeout_s)
    except nats.errors.NoRespondersError:
        return "nobody", None
    except nats.errors.TimeoutError:
        return "unknown", None
    reply = json.loads(message.data)
    if "error" in reply:
        return "failed", reply["error"]
    return "done", reply["sum"]
