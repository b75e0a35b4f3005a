"""Takes a sum of 0 for no sum, and an answer without sum and error for none."""

import json

import nats


async def serve(nc, subject, compute):
    async def work(message):
        try:
            reply = {"sum": compute(json.loads(message.data)["numbers"])}
        except Exception as error:
            reply = {"error": str(error)}
        await message.respond(json.dumps(reply).encode())

    return await nc.subscribe(subject, queue="workers", cb=work)


async def ask(nc, subject, numbers, timeout_s):
    try:
        message = await nc.request(subject, json.dumps({"numbers": numbers}).encode(), timeout=timeout_s)
    except nats.errors.NoRespondersError:
        return "nobody", None
    except nats.errors.TimeoutError:
        return "unknown", None
    reply = json.loads(message.data)
    if reply.get("sum"):
        return "done", reply["sum"]
    if reply.get("error"):
        return "failed", reply["error"]
    return "unknown", None
